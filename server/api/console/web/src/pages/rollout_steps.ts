// A rollout's steps in the syntax of `cairn config rollout start --step`.
import type { Selector } from "../api/config";

const MOST_SELECTORS = 16;

/** A selector has one value for each label, so further values become further selectors. */
function parseSelectors(text: string): Selector[] {
  const shared: Selector = { labels: {}, cidrs: [], zones: [] };
  const labels = new Map<string, Set<string>>();
  for (const condition of text.split(",").map((each) => each.trim())) {
    const [, label, value, zone, cidr, percent] =
      /^(?:label:([^=]+)=(.*)|zone:(.+)|cidr:(.+)|(\d+(?:\.\d+)?)%)$/.exec(condition) ?? [];
    if (label) labels.set(label, new Set(labels.get(label)).add(value ?? ""));
    else if (zone) shared.zones.push(zone);
    else if (cidr) shared.cidrs.push(cidr);
    else if (percent && shared.percent === undefined) shared.percent = Number(percent);
    else if (percent) throw new Error(`“${condition}” is a second percentage. Give each a line of its own.`);
    else throw new Error(`“${condition}” is not label:KEY=VALUE, zone:ZONE, cidr:NETWORK or a percentage.`);
  }
  let selectors = [shared];
  for (const [key, values] of labels) {
    selectors = selectors.flatMap((each) =>
      [...values].map((value) => ({ ...each, labels: { ...each.labels, [key]: value } })),
    );
    if (selectors.length > MOST_SELECTORS) throw new Error(`A step can have ${MOST_SELECTORS} combinations of labels.`);
  }
  return selectors;
}

export function parseStep(text: string): { selectors: Selector[] } {
  return { selectors: text.split("|").flatMap(parseSelectors) };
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
