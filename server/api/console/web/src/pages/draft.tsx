// One draft: its edits and their differences.
import { config, type Diff } from "../api/config";
import { changeDraft, type DraftName, forgetDraft } from "../api/drafts";
import { useQuery } from "../api/query";
import { cairn } from "../command";
import { time } from "../format";
import { go, href, type Params } from "../route";
import { Action } from "../ui/action";
import { ConfigDiff, changeWord } from "../ui/diff";
import { Head, Loaded, Section, State, Warning } from "../ui/parts";
import { type Column, Table } from "../ui/table";
import { configCrumbs, SetItemAction } from "./config_parts";
import { PublishForm } from "./draft_publish";
import { type Found, loadDraft, UnreadChange, useReadRevision } from "./draft_reading";
import { Rebase } from "./draft_rebase";
import { Review } from "./draft_review";
import { guardText } from "./guard_text";

/** `revision` is the one that the person has read. The member refuses both actions for another one. */
function DraftActions({ revision, ...target }: DraftName & { revision: string }) {
  const { namespace, draft } = target;
  const request = { ...target, draftRevision: revision };
  const command = (verb: string) => cairn(`config draft ${verb}`, [namespace, draft], { "draft-revision": revision });
  return (
    <>
      <Action
        label="Start over"
        needs={[{ config: "draft", namespace }]}
        title={`Start the draft “${draft}” over?`}
        text="The draft loses its edits and builds on the current release."
        confirm={draft}
        command={() => command("restart")}
        run={async () => {
          await changeDraft("edit-draft", { ...request, restart: true, edit: {} });
          return "The draft is empty.";
        }}
      />
      <Action
        label="Discard"
        needs={[{ config: "draft", namespace }]}
        title={`Discard the draft “${draft}”?`}
        text="The draft and its edits are deleted."
        confirm={draft}
        command={() => command("discard")}
        run={async () => {
          await config("discard-draft", request);
          forgetDraft(target);
          go(href("configs"));
          return "The draft is discarded.";
        }}
      />
    </>
  );
}

function DropAction({ itemKey, seen, ...target }: DraftName & { itemKey: string; seen: object }) {
  const { namespace, draft } = target;
  return (
    <Action
      label="Drop"
      look="line"
      needs={[{ config: "draft", namespace }]}
      title={`Drop the edit of ${itemKey}?`}
      text="The item stays as the current release has it. The draft keeps its other edits."
      command={() => cairn("config draft rebase", [namespace, draft], { drop: itemKey })}
      run={async () => ({
        warnings: await changeDraft("rebase-draft", { ...target, drop: [itemKey], seen }),
        message: `The draft no longer changes ${itemKey}.`,
      })}
    />
  );
}

function Changes({ details: { draft, edit, guard }, diff }: Found) {
  return (
    <Section title="What changes">
      {diff ? (
        <ConfigDiff namespace={draft.namespace} diff={diff} newParents={edit.parents?.parents} />
      ) : (
        <Warning>Release {draft.base} has left the history.</Warning>
      )}
      {diff?.schemaChanged && <pre class="value">{edit.schema || "The schema is removed."}</pre>}
      {diff?.guardChanged && (
        <>
          <p>Guard: {guardText(guard)}</p>
          <p>New guard: {guardText(edit.guard)}</p>
        </>
      )}
    </Section>
  );
}

function DraftBody({ found, read, ...target }: DraftName & { found: Found; read: string }) {
  const { details, diff, current, rollingOut } = found;
  const info = details.draft;
  const isRead = read === info.revision;
  const seen = { release: current, draftRevision: info.revision };
  const columns: Column<Diff["items"][number]>[] = [
    { head: "Key", class: "m", cell: (change) => change.key },
    { head: "Change", class: "two", width: 90, cell: changeWord },
    {
      head: "Action",
      class: "n tight",
      width: 70,
      cell: ({ key, before, after }) => (
        <>
          <SetItemAction label="Edit" look="line" {...target} item={after ?? before} seen={seen} />{" "}
          {info.base === current && <DropAction {...target} itemKey={key} seen={seen} />}
        </>
      ),
    },
  ];
  return (
    <div class="split half">
      <div class="sections">
        <Section title="Edited items" aside={<SetItemAction label="Add an item" look="line" {...target} seen={seen} />}>
          <Table
            rows={diff?.items ?? []}
            columns={columns}
            id={(change) => change.key}
            empty={diff ? "The draft changes no item." : "Rebase the draft to see its edits."}
          />
        </Section>
        <Review info={info} revision={read} />
      </div>
      <div class="sections">
        <Changes {...found} />
        {!isRead ? (
          <UnreadChange found={found} />
        ) : info.base === current ? (
          !info.rejection && <PublishForm {...target} details={details} current={current} rollingOut={rollingOut} />
        ) : (
          <Rebase key={`${info.revision} ${current}`} {...target} seen={seen} />
        )}
      </div>
    </div>
  );
}

function OneDraft(target: DraftName) {
  const { namespace, draft } = target;
  const query = useQuery([target], () => loadDraft(target));
  const found = query.data?.found;
  const read = useReadRevision(target, found);
  const info = found?.details.draft;
  const lead = info && (
    <>
      <span>{info.base === "0" ? "The first release" : `Builds on release ${info.base}`}</span>
      {info.base !== found.current && (
        <State tone="warning">Release {found.current} was published in the meantime</State>
      )}
      <span>
        Edited by {info.editors?.join(", ") || info.author || "an unnamed author"} at {time(info.timeMs)}
      </span>
      {info.revision !== read && <State tone="warning">Changed since you opened it</State>}
    </>
  );
  return (
    <>
      <Head
        title={`Draft “${draft}”`}
        crumbs={configCrumbs(namespace)}
        lead={lead}
        command={cairn("config diff", [namespace], { draft })}
      >
        {found && read && <DraftActions {...target} revision={read} />}
      </Head>
      <Loaded query={query}>
        {({ fate }) =>
          found && read ? (
            <DraftBody {...target} found={found} read={read} />
          ) : (
            <div class="empty" role="status">
              <p>{fate}</p>
              <a class="btn" href={href("config", { namespace })}>
                Open the configuration
              </a>
            </div>
          )
        }
      </Loaded>
    </>
  );
}

export function DraftPage({ params: { namespace = "", draft = "draft" } }: { params: Params }) {
  return <OneDraft key={`${namespace} ${draft}`} namespace={namespace} draft={draft} />;
}
