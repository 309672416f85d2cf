// The part of the overview that says what is wrong with services and configurations, and what has just changed.
import { type ConfigList, type ConfigSummary, config, orderedConfigs, type Release } from "../api/config";
import { type Trouble, useTroubles } from "../api/events";
import { ApiError } from "../api/http";
import { ONCE, useQuery } from "../api/query";
import { findServices, type ServiceList, type ServiceSummary } from "../api/registry";
import { type XdsStatus, xdsStatus } from "../api/xds";
import { count, lastWord, oneLine, plural, time } from "../format";
import { href } from "../route";
import { Age, Section, State, type Tone, Warning } from "../ui/parts";
import { type Column, PAGE_ROWS, Table } from "../ui/table";
import { authorsText } from "./protection";
import { hasOnlyDrains, healthyShare, serviceLink, servicesText } from "./services";

// The overview must also work without a quorum.
const STALE = { read: { stale: true } };
const EVERY_MS = 5000;
const NAMED = 5;
const WORST_FIRST: Tone[] = ["critical", "warning", "moving", "passing"];
const XDS_COUNTS = { namespace: "", service: "", limit: 1, clientOffset: 0, serviceOffset: 0 };

interface RowProps {
  tone: Tone;
  word: string;
  text: string;
  link: string;
  /** The worst entries, of `total`. */
  named: [label: string, link: string][];
  total: number;
}

function Row({ tone, word, text, link, named, total }: RowProps) {
  const shown = named.slice(0, NAMED);
  return (
    <li>
      <State tone={tone}>{word}</State>
      <p>
        <a href={link}>{text}</a>
      </p>
      {shown.length > 0 && (
        <p class="next">
          {shown.map(([label, target], index) => (
            <span key={target}>
              {index > 0 && ", "}
              <a href={target}>{label}</a>
            </span>
          ))}
          {total > shown.length && ` and ${count(total - shown.length)} more`}
        </p>
      )}
    </li>
  );
}

function serviceLabel(summary: ServiceSummary): string {
  const { namespace, service, degraded, draining = 0 } = summary;
  const state = degraded ? "degraded" : hasOnlyDrains(summary) ? `${count(draining)} draining` : healthyShare(summary);
  return `${namespace === "default" ? "" : `${namespace}/`}${service} (${state})`;
}

function servicesRow({ services, counts }: ServiceList, unlisted: Trouble[]): RowProps {
  const unhealthy = counts.failing + counts.partlyHealthy;
  const dead = unlisted.map(({ name, namespace, service }): [string, string] => [
    `${namespace === "default" ? service : name} (no instance left)`,
    href("history", { namespace, service }),
  ]);
  return {
    tone: counts.failing || dead.length ? "critical" : unhealthy ? "warning" : "passing",
    word: "services",
    text: servicesText(counts, dead.length),
    link: href("services", unhealthy ? { show: "failing" } : {}),
    named: dead.concat(services.slice(0, unhealthy).map((each) => [serviceLabel(each), serviceLink(each)])),
    total: unhealthy + dead.length,
  };
}

function xdsRow({ rejectingCount, clientCount }: XdsStatus): RowProps {
  const text = `${count(rejectingCount)} of ${plural(clientCount, "xDS client")} rejected an update`;
  return { tone: "critical", word: "xDS", text, link: href("xds"), named: [], total: rejectingCount };
}

function runningRow(configs: ConfigSummary[], { rollingOut, rejectedRollouts }: ConfigList["counts"]): RowProps {
  const worstFirst = [...configs].sort((a, b) => (b.rolloutRejections ?? 0) - (a.rolloutRejections ?? 0));
  return {
    tone: rejectedRollouts ? "critical" : "moving",
    word: "rollouts",
    text: `${plural(rollingOut, "rollout")} running${rejectedRollouts ? `, ${count(rejectedRollouts)} rejected by clients` : ""}`,
    link: href("configs"),
    named: worstFirst.map(({ namespace, rolloutRejections }) => [
      rolloutRejections ? `${namespace} (rejected by ${plural(rolloutRejections, "client")})` : namespace,
      href("rollout", { namespace }),
    ]),
    total: rollingOut,
  };
}

/** Names entries of both lists, because old aborts can fill the first page of `worst`. */
function configRows(worst: ConfigList, newest: ConfigSummary[]): RowProps[] {
  const { total, rejected, aborted } = worst.counts;
  const configs = [...new Map([...newest, ...worst.configs].map((each) => [each.namespace, each])).values()];
  const named = (page: string, isMeant: (each: ConfigSummary) => unknown): RowProps["named"] =>
    configs.filter(isMeant).map(({ namespace }) => [namespace, href(page, { namespace })]);
  const running = configs.filter((each) => each.rollingOut);
  const link = href("configs");
  const releases: RowProps = {
    tone: rejected ? "critical" : "passing",
    word: "releases",
    text: `${rejected ? count(rejected) : "None"} of ${plural(total, "current release")} rejected by clients`,
    link,
    named: named("config", (each) => each.clients?.rejected),
    total: rejected,
  };
  const aborts: RowProps = {
    tone: "warning",
    word: "rollouts",
    text: `${plural(aborted, "rollout")} aborted, with no release since`,
    link,
    named: named("rollout", (each) => each.aborted),
    total: aborted,
  };
  return [releases, ...[aborts, runningRow(running, worst.counts)].filter((row) => row.total)];
}

type Latest = Release & { namespace: string };

const RELEASE_TONES: Record<string, [Tone, string]> = {
  out: ["moving", "rolling out"],
  aborted: ["warning", "aborted"],
};

function ReleaseState({ state }: Latest) {
  const [tone, text] = RELEASE_TONES[lastWord(state)] ?? ["passing", "current"];
  return <State tone={tone}>{text}</State>;
}

const RELEASE_COLUMNS: Column<Latest>[] = [
  {
    head: "Configuration",
    cell: ({ namespace, timeMs }) => (
      <>
        <a class="m" href={href("config", { namespace })}>
          {namespace}
        </a>
        <span class="small">{time(timeMs)}</span>
      </>
    ),
  },
  { head: "Release", class: "n s", cell: (row) => row.number },
  { head: "State", cell: (row) => <ReleaseState {...row} /> },
  { head: "By", class: "s", width: 100, cell: authorsText },
  { head: "Comment", class: "two prose s", cell: (row) => oneLine(row.comment) },
  { head: "Published", class: "n s", cell: (row) => time(row.timeMs) },
];

async function newestRelease({ namespace }: ConfigSummary): Promise<Latest[]> {
  return (await config<{ releases: Latest[] }>("history", { namespace, limit: 1, ...STALE })).releases;
}

export function LatestReleases({ newest }: { newest: ConfigSummary[] }) {
  const published = newest.filter((each) => each.publishedMs).slice(0, NAMED);
  const releases = useQuery(
    [published],
    async () => (await Promise.all(published.map(newestRelease))).flat(),
    ONCE,
  ).data;
  if (!releases?.length) return null;
  return (
    <Section title="Latest releases" aside={<a href={href("configs", { order: "newest" })}>Show all</a>}>
      <Table rows={releases} columns={RELEASE_COLUMNS} id={(row) => row.namespace} empty="" />
    </Section>
  );
}

/** Leaves out a list that is empty, or that the user may not read. */
export function Workloads() {
  const page = { limit: PAGE_ROWS, ...STALE };
  const services = useQuery([], () => findServices({ limit: NAMED, ...STALE }), EVERY_MS);
  const worst = useQuery([], () => orderedConfigs("WORST_FIRST", page), EVERY_MS);
  const newest = useQuery([], () => orderedConfigs("NEWEST_FIRST", page), EVERY_MS).data?.configs ?? [];
  const failure = [services.error, worst.error].find((error) => error && !(error instanceof ApiError && error.refused));
  const xds = useQuery([], () => xdsStatus(XDS_COUNTS), EVERY_MS).data;
  const unlisted = useTroubles().filter((each) => each.isUnlisted);
  const rows = [
    ...(services.data && services.data.counts.total + unlisted.length ? [servicesRow(services.data, unlisted)] : []),
    ...(worst.data?.counts.total ? configRows(worst.data, newest) : []),
    ...(xds?.rejectingCount ? [xdsRow(xds)] : []),
  ].sort((a, b) => WORST_FIRST.indexOf(a.tone) - WORST_FIRST.indexOf(b.tone));
  if (!rows.length && !failure) return null;
  return (
    <>
      <Section title="Services and configurations">
        {failure && <Warning>This part is incomplete: {failure.message}</Warning>}
        <Age of={services.data} />
        <ul class="finds">
          {rows.map((row) => (
            <Row key={`${row.word} ${row.tone}`} {...row} />
          ))}
        </ul>
      </Section>
      <LatestReleases newest={newest} />
    </>
  );
}
