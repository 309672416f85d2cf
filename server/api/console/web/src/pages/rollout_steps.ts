// A rollout's steps in the syntax of `cairn config rollout start --step`.
import type { Selector } from "../api/config";

function parseSelector(text: string): Selector {
  const selector: Selector = { labels: {}, cidrs: [], zones: [] };
  for (const condition of text.split(",").map((each) => each.trim())) {
    const [, label, value, zone, cidr, percent] =
      /^(?:label:([^=]+)=(.*)|zone:(.+)|cidr:(.+)|(\d+(?:\.\d+)?)%)$/.exec(condition) ?? [];
    if (label) selector.labels[label] = value ?? "";
    else if (zone) selector.zones.push(zone);
    else if (cidr) selector.cidrs.push(cidr);
    else if (percent) selector.percent = Number(percent);
    else throw new Error(`“${condition}” is not label:KEY=VALUE, zone:ZONE, cidr:NETWORK or a percentage.`);
  }
  return selector;
}

export function parseStep(text: string): { selectors: Selector[] } {
  return { selectors: text.split("|").map(parseSelector) };
}

export function formatStep({ selectors }: { selectors: Selector[] }): string {
  const conditions = ({ labels, zones, cidrs, percent }: Selector) => [
    ...Object.entries(labels).map(([key, value]) => `label:${key}=${value}`),
    ...zones.map((zone) => `zone:${zone}`),
    ...cidrs.map((cidr) => `cidr:${cidr}`),
    ...(percent === undefined ? [] : [`${percent}%`]),
  ];
  return selectors.map((selector) => conditions(selector).join(", ") || "100%").join(" | ");
}
