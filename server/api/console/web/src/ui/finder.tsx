// "Find or do": the page's actions, the pages, and the services and configurations whose names contain a text.
import { useState } from "preact/hooks";
import { listConfigs } from "../api/config";
import { ONCE, useQuery } from "../api/query";
import { findServices } from "../api/registry";
import { go, href } from "../route";
import { switchTheme } from "../theme";
import { Modal } from "./modal";
import { logInOrOut, loginLabel, MENU } from "./navigation";

interface Found {
  name: string;
  kind: string;
  choose: () => void;
}

const LIMIT = 5;

const link = (name: string, kind: string, target: string): Found => ({ name, kind, choose: () => go(target) });

function localChoices(): Found[] {
  const buttons = document.querySelectorAll<HTMLElement>(":is(.head, .side) .acts > button[data-cli]:enabled");
  const login = loginLabel();
  return [
    ...[...buttons].map((button) => ({ name: button.textContent, kind: "on this page", choose: () => button.click() })),
    ...MENU.map(({ label, page }) => link(label, "page", href(page))),
    { name: "Switch between light and dark", kind: "console", choose: switchTheme },
    ...(login ? [{ name: login, kind: "console", choose: logInOrOut }] : []),
  ];
}

/** A list that is refused or fails is left out, because the user may have the right to read the other list. */
async function clusterChoices(search: string): Promise<Found[]> {
  if (!search) return [];
  const lists = await Promise.allSettled([
    findServices({ search, limit: LIMIT }).then(({ services, more }) => [
      ...services.map(({ namespace, service }) =>
        link(service, `service in ${namespace}`, href("service", { namespace, service })),
      ),
      ...(more ? [link(search, "all services with this text", href("services", { prefix: search }))] : []),
    ]),
    listConfigs({ search, limit: LIMIT }).then(({ configs, more }) => [
      ...configs.map(({ namespace }) => link(namespace, "configuration", href("config", { namespace }))),
      ...(more ? [link(search, "all configurations with this text", href("configs", { prefix: search }))] : []),
    ]),
  ]);
  const found = lists.flatMap((list) => (list.status === "fulfilled" ? list.value : []));
  if (/^[\w[\]-]*[.:][\w.:[\]-]+$/.test(search)) {
    found.push(link(search, "instances at this address", href("instances", { address: search })));
  }
  return [
    ...found,
    link(search, "instances with this text", href("instances", { filter: search })),
    link(search, "keys with this prefix", href("keys", { prefix: search })),
  ];
}

export function Finder({ onClose }: { onClose: () => void }) {
  const [local] = useState(localChoices);
  const [text, setText] = useState("");
  const [at, setAt] = useState(0);
  const search = text.trim();
  const { data = [] } = useQuery([search], () => clusterChoices(search), ONCE);
  const found = [...local.filter(({ name }) => name.toLowerCase().includes(search.toLowerCase())), ...data];

  function choose(choice: Found | undefined) {
    if (!choice) return;
    onClose();
    // The choice may open another dialog, so it waits until this one has returned the focus.
    setTimeout(choice.choose);
  }
  function onKeyDown(event: KeyboardEvent) {
    const step = { ArrowDown: 1, ArrowUp: found.length - 1 }[event.key];
    if (step) setAt((at + step) % found.length);
    else if (event.key === "Enter") choose(found[at]);
    else return;
    event.preventDefault();
  }
  return (
    <Modal id="finder" label="Find or do" onClose={onClose}>
      <input
        type="text"
        role="combobox"
        aria-label="Find or do"
        aria-expanded="true"
        aria-controls="found"
        aria-activedescendant={`found-${at}`}
        placeholder="A service, a host, a configuration, a key or an action"
        value={text}
        onKeyDown={onKeyDown}
        onInput={(event) => {
          setText(event.currentTarget.value);
          setAt(0);
        }}
      />
      <div id="found" role="listbox">
        {found.map((choice, index) => (
          <button
            key={`${choice.kind} ${choice.name}`}
            id={`found-${index}`}
            type="button"
            role="option"
            tabIndex={-1}
            aria-selected={index === at}
            ref={(button) => (index === at ? button?.scrollIntoView({ block: "nearest" }) : undefined)}
            onClick={() => choose(choice)}
          >
            <span class="cut">{choice.name}</span>
            <small>{choice.kind}</small>
          </button>
        ))}
      </div>
    </Modal>
  );
}
