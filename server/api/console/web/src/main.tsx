// Starts the console and shows the page that the URL names.
import { type FunctionComponent, render } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { useQuery } from "./api/query";
import { rightsApply, session, startSession, whoAmI } from "./api/session";
import { AccessPage } from "./pages/access";
import { AuditPage } from "./pages/audit";
import { ComparePage } from "./pages/compare";
import { ConfigPage, DiffPage } from "./pages/config";
import { ClientsPage } from "./pages/config_client_list";
import { ConfigsPage } from "./pages/configs";
import { DependenciesPage } from "./pages/dependencies";
import { DraftPage } from "./pages/draft";
import { EventsPage } from "./pages/events";
import { InstancesPage } from "./pages/instances";
import { KeysPage } from "./pages/keys";
import { LeasesPage } from "./pages/leases";
import { LoadPage } from "./pages/load";
import { LoginPage } from "./pages/login";
import { OverviewPage } from "./pages/overview";
import { RolloutPage } from "./pages/rollout";
import { ServicePage } from "./pages/service";
import { HistoryPage } from "./pages/service_history";
import { ServicesPage } from "./pages/services";
import { UsagePage } from "./pages/usage";
import { XdsPage } from "./pages/xds";
import { ZooKeeperPage } from "./pages/zookeeper";
import { type Params, route } from "./route";
import { useStore } from "./store";
import { restoreTheme } from "./theme";
import { ActionDialog } from "./ui/action_dialog";
import { CommandBar } from "./ui/command_bar";
import { Finder } from "./ui/finder";
import { KeptInputNotice } from "./ui/kept_input";
import { FindButton, LostMember, Navigation, PhoneMenu } from "./ui/navigation";
import { Head } from "./ui/parts";
import { addShortcuts } from "./ui/shortcuts";
import { escapeDrawnText } from "./ui/shown_text";
import { Toasts } from "./ui/toast";

const PAGES = new Map<string, FunctionComponent<{ params: Params }>>([
  ["overview", OverviewPage],
  ["events", EventsPage],
  ["load", LoadPage],
  ["usage", UsagePage],
  ["services", ServicesPage],
  ["service", ServicePage],
  ["instances", InstancesPage],
  ["history", HistoryPage],
  ["graph", DependenciesPage],
  ["xds", XdsPage],
  ["configs", ConfigsPage],
  ["config", ConfigPage],
  ["diff", DiffPage],
  ["compare", ComparePage],
  ["draft", DraftPage],
  ["clients", ClientsPage],
  ["rollout", RolloutPage],
  ["keys", KeysPage],
  ["leases", LeasesPage],
  ["zookeeper", ZooKeeperPage],
  ["access", AccessPage],
  ["audit", AuditPage],
]);

const RIGHTS_EVERY_MS = 10_000;

const UnknownPage = () => <Head title="The console has no such page" command="cairn --help" />;

function Frame({ user }: { user: string }) {
  const { page, params } = useStore(route);
  const [isFinding, setFinding] = useState(false);
  const main = useRef<HTMLElement>(null);
  useQuery([user], async () => rightsApply() && whoAmI(), RIGHTS_EVERY_MS);
  useLayoutEffect(() => addShortcuts(() => setFinding(true)), []);
  // biome-ignore lint/correctness/useExhaustiveDependencies: each page starts at its top.
  useLayoutEffect(() => {
    if (!main.current?.contains(document.activeElement)) main.current?.focus();
    scrollTo(0, 0);
  }, [page, params.after]);
  const Page = PAGES.get(page) ?? UnknownPage;
  return (
    <div class="frame">
      <Navigation user={user} onFind={() => setFinding(true)} />
      <main ref={main} tabIndex={-1}>
        <LostMember />
        <KeptInputNotice />
        <Page params={params} />
      </main>
      <FindButton onClick={() => setFinding(true)} />
      <PhoneMenu user={user} />
      <CommandBar />
      <ActionDialog />
      {isFinding && <Finder onClose={() => setFinding(false)} />}
      <Toasts />
    </div>
  );
}

function Console() {
  const current = useStore(session);
  if (current.state === "starting") return <p class="door more loading">Loading…</p>;
  if (current.state === "login") return <LoginPage ended={current.ended} problem={current.problem} />;
  return <Frame user={current.user} />;
}

escapeDrawnText();
restoreTheme();
document.addEventListener("DOMContentLoaded", () => {
  render(<Console />, document.body.appendChild(document.createElement("div")));
  startSession();
});
