// The first page of a user who may not read the cluster's state: their services, configurations and keys.
import { orderedConfigs } from "../api/config";
import { useQuery } from "../api/query";
import { findServices } from "../api/registry";
import { cairn } from "../command";
import { href } from "../route";
import { Head, Loaded, Section } from "../ui/parts";
import { Table } from "../ui/table";
import { CONFIG_COLUMNS } from "./configs";
import { LatestReleases } from "./overview_workloads";
import { WaitingDrafts } from "./protection";
import { ReadableKeys } from "./readable_keys";
import { SERVICE_COLUMNS, serviceLink } from "./services";

const ROWS = 10;

export function OwnOverview() {
  const services = useQuery([], () => findServices({ limit: ROWS }));
  const configs = useQuery([], () => orderedConfigs("WORST_FIRST", { limit: ROWS }));
  const newest = useQuery([], () => orderedConfigs("NEWEST_FIRST", { limit: ROWS }), 5000).data?.configs ?? [];
  return (
    <>
      <Head
        title="Overview"
        command={cairn("auth whoami")}
        lead="This is what your roles let you read. The state of the members needs the right “cluster read”."
      />
      <WaitingDrafts />
      <Section title="Your services" aside={services.data?.more && <a href={href("services")}>Show all</a>}>
        <Loaded query={services}>
          {(list) => (
            <Table
              rows={list.services}
              columns={SERVICE_COLUMNS}
              id={serviceLink}
              empty="There is no service that you may read."
            />
          )}
        </Loaded>
      </Section>
      <Section title="Your configurations" aside={configs.data?.more && <a href={href("configs")}>Show all</a>}>
        <Loaded query={configs}>
          {(list) => (
            <Table
              rows={list.configs}
              columns={CONFIG_COLUMNS}
              id={(row) => row.namespace}
              empty="There is no configuration that you may read."
            />
          )}
        </Loaded>
      </Section>
      <LatestReleases newest={newest} />
      <Section title="Your keys">
        <ReadableKeys below="" />
      </Section>
    </>
  );
}
