// Moves an outdated draft onto the current release, with a choice for each conflict.
import { Fragment } from "preact";
import { useState } from "preact/hooks";
import { config, type Diff, type Seen } from "../api/config";
import { changeDraft } from "../api/drafts";
import { ONCE, useQuery } from "../api/query";
import { cairn } from "../command";
import { Action } from "../ui/action";
import { ItemDiff } from "../ui/diff";
import { Loaded, Warning } from "../ui/parts";

type Choice = "keep" | "drop";

interface Target {
  namespace: string;
  draft: string;
  seen: Seen;
}

function Choices({ name, chosen, choose }: { name: string; chosen?: Choice; choose: (choice: Choice) => void }) {
  const button = (choice: Choice, label: string) => (
    <button type="button" aria-pressed={chosen === choice} onClick={() => choose(choice)}>
      {label}
    </button>
  );
  return (
    <header>
      <b class="m cut">{name}</b>
      <span class="seg">
        {button("drop", "Take the release's")}
        {button("keep", "Keep the draft's")}
      </span>
    </header>
  );
}

function Conflicts({ conflicts, ...target }: Target & { conflicts: Diff }) {
  const { namespace, draft, seen } = target;
  const [choices, setChoices] = useState(new Map<string, Choice>());
  const [others, setOthers] = useState<Choice>();
  const otherParts = [
    conflicts.schemaChanged && "the schema",
    conflicts.parentsChanged && "the parents",
    conflicts.more && "more items",
  ].filter(Boolean);
  const hasConflicts = conflicts.items.length > 0 || otherParts.length > 0;
  const keysOf = (choice: Choice) => [...choices.keys()].filter((key) => choices.get(key) === choice);
  const [keep, drop] = [keysOf("keep"), keysOf("drop")];
  return (
    <>
      {hasConflicts ? (
        <>
          <Warning>The draft would undo these changes of release {seen.release}. Choose for each what stays.</Warning>
          <div class="diff conflicts">
            {conflicts.items.map(({ key, before, after }) => (
              <Fragment key={key}>
                <Choices
                  name={key}
                  chosen={choices.get(key)}
                  choose={(choice) => setChoices(new Map(choices).set(key, choice))}
                />
                <ItemDiff before={before} after={after} />
              </Fragment>
            ))}
            {otherParts.length > 0 && <Choices name={otherParts.join(" and ")} chosen={others} choose={setOthers} />}
          </div>
        </>
      ) : (
        <p>Nobody else has changed the draft's items. A rebase keeps all edits, and lets you publish them.</p>
      )}
      <div class="acts">
        <Action
          label="Rebase"
          look="main"
          needs={[{ config: "draft", namespace }]}
          disabled={choices.size < conflicts.items.length || (otherParts.length > 0 && !others)}
          command={() =>
            cairn("config draft rebase", [namespace, draft], { keep, drop, [`${others}-all`]: Boolean(others) })
          }
          run={async () => {
            const choice = `REBASE_CHOICE_${(others ?? "unspecified").toUpperCase()}`;
            const warnings = await changeDraft("rebase-draft", { ...target, keep, drop, others: choice });
            return { message: `The draft builds on release ${seen.release}.`, warnings };
          }}
        />
      </div>
    </>
  );
}

export function Rebase(target: Target) {
  const { namespace, draft } = target;
  const trial = () => config<{ conflicts: Diff }>("rebase-draft", { namespace, draft, dryRun: true });
  const query = useQuery([target], trial, ONCE);
  return (
    <section class="form well">
      <h2>Rebase onto release {target.seen.release}</h2>
      <Loaded query={query}>{({ conflicts }) => <Conflicts {...target} conflicts={conflicts} />}</Loaded>
    </section>
  );
}
