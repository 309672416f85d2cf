// The part of the overview that counts failing services and rejected releases.
import type { ComponentChildren } from "preact";
import { type ConfigSummary, config } from "../api/config";
import { useQuery } from "../api/query";
import { registry, type ServiceSummary } from "../api/registry";
import { count, plural } from "../format";
import { href } from "../route";
import { Section, State, type Tone } from "../ui/parts";
import { serviceLink } from "./services";

// The overview must also work without a quorum.
const WHOLE_LIST = { limit: 10_000, read: { stale: true } };
const EVERY_MS = 5000;
const NAMED = 5;

interface RowProps {
  tone: Tone;
  word: string;
  text: ComponentChildren;
  /** The worst entries. */
  links: [label: string, link: string][];
}

function Row({ tone, word, text, links }: RowProps) {
  return (
    <li>
      <State tone={tone}>{word}</State>
      <p>{text}</p>
      {links.length > 0 && (
        <p class="next">
          {links.slice(0, NAMED).map(([label, link], index) => (
            <span key={link}>
              {index > 0 && ", "}
              <a href={link}>{label}</a>
            </span>
          ))}
          {links.length > NAMED && ` and ${count(links.length - NAMED)} more`}
        </p>
      )}
    </li>
  );
}

const total = (number: number, noun: string, more: boolean) => `${more ? "the first " : ""}${plural(number, noun)}`;

function Services({ services, more }: { services: ServiceSummary[]; more: boolean }) {
  const failing = services.filter((each) => each.degraded || !each.healthy);
  const partly = services.filter((each) => each.healthy < each.instances && !each.degraded && each.healthy).length;
  return (
    <Row
      tone={failing.length ? "critical" : partly ? "warning" : "passing"}
      word="services"
      text={
        <a href={href("services", failing.length || partly ? { show: "failing" } : {})}>
          {count(failing.length)} of {total(services.length, "service", more)} failing
          {partly > 0 && `, ${count(partly)} partly healthy`}
        </a>
      }
      links={failing.map((each) => [each.service, serviceLink(each)])}
    />
  );
}

function Releases({ configs, more }: { configs: ConfigSummary[]; more: boolean }) {
  const rejected = configs.filter((each) => each.clients?.rejected);
  return (
    <Row
      tone={rejected.length ? "critical" : "passing"}
      word="releases"
      text={
        <a href={href("configs")}>
          {count(rejected.length)} of {total(configs.length, "configuration", more)} rejected by clients
        </a>
      }
      links={rejected.map(({ namespace }) => [namespace, href("config", { namespace })])}
    />
  );
}

/** Leaves out a list that is empty, or that the user may not read. */
export function Workloads() {
  const services = useQuery(
    [],
    () => registry<{ services: ServiceSummary[]; more: boolean }>("services", { ...WHOLE_LIST, allNamespaces: true }),
    EVERY_MS,
  ).data;
  const configs = useQuery(
    [],
    () => config<{ configs: ConfigSummary[]; more: boolean }>("list", { ...WHOLE_LIST, countClients: true }),
    EVERY_MS,
  ).data;
  if (!services?.services.length && !configs?.configs.length) return null;
  return (
    <Section title="Services and configurations">
      <ul class="finds">
        {services?.services.length ? <Services {...services} /> : null}
        {configs?.configs.length ? <Releases {...configs} /> : null}
      </ul>
    </Section>
  );
}
