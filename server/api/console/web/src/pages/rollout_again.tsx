// The ways on after an aborted rollout.
import { AUTHOR, config, type Description, diffOf, type Release, type Rollout } from "../api/config";
import { useQuery } from "../api/query";
import { Action } from "../ui/action";
import { COMMENT } from "./config_parts";
import { secretsField, secretsFlags, secretsRequest } from "./config_rollback";
import { OpenAsDraftAction } from "./release_as_draft";
import { planFields, planOf, rolloutCommand } from "./rollout_plan";

interface Aborted {
  namespace: string;
  rollout: Rollout;
}

function RollOutAgainAction({ namespace, rollout: { base, target, plan } }: Aborted) {
  const planFrom = ({ steps = "", rejected = "", bake = "", service = "" }: Record<string, string>) =>
    planOf({ steps, rejected, bake, service }, plan);
  return (
    <Action<string>
      label="Roll out again"
      needs={[
        { config: "publish", namespace },
        { config: "rollout", namespace },
      ]}
      title={`Roll out release ${target} again`}
      text="A new release gets its content. The guard keeps the other rules of the aborted rollout."
      prepare={async () => {
        const diff = await diffOf({ namespace, from: base, to: target });
        return { fields: { ...planFields(plan), ...secretsField(diff), comment: COMMENT } };
      }}
      fields={planFields(plan)}
      command={(values) =>
        rolloutCommand([namespace], planFrom(values), {
          to: target,
          base,
          comment: values.comment ?? "",
          ...secretsFlags(values.choice),
        })
      }
      run={async (values) => {
        const { release, warnings, unchanged } = await config<{
          release: Release;
          warnings: string[];
          unchanged: boolean;
        }>("rollback", {
          namespace,
          to: target,
          base,
          comment: values.comment,
          rollout: planFrom(values),
          ...secretsRequest(values.choice),
          author: AUTHOR,
        });
        if (unchanged) throw new Error("Only secrets differ, so nothing is published while you keep them.");
        return { message: `Release ${release.number} is rolling out.`, warnings };
      }}
    />
  );
}

/** Only a draft leads on if the release needs a review, or if it would undo a later one. */
export function AfterAbortActions({ namespace, rollout }: Aborted) {
  const { data } = useQuery([namespace], () => config<Description>("describe", { namespace }));
  return (
    <>
      <OpenAsDraftAction namespace={namespace} number={rollout.target} />
      {data?.summary.release === rollout.base && !data.demands?.review && (
        <RollOutAgainAction namespace={namespace} rollout={rollout} />
      )}
    </>
  );
}
