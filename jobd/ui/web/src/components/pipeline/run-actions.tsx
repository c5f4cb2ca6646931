import dynamic from "next/dynamic";
import type { ReactNode } from "react";
import { Action, ButtonTo } from "../action";
import { Archived } from "../archived";
import type { Field } from "../fields";
import { More } from "../more";
import { pageOf } from "@/lib/address";
import { json } from "@/lib/api";
import { verb } from "@/lib/command";
import type { RunBegun, RunDetail, RunView } from "@/lib/schema";

type Run = RunView & Pick<RunDetail, "checkpoints" | "outdated" | "keeping_start">;

const RerunPlan = dynamic(() => import("./rerun-plan"));

type Values = Record<"definition" | "steps", string>;

/**
 * The parts of a dialog that repeats a run. If the pipeline has changed, it offers both definitions.
 * If a step of `finally` may have undone the successful steps, it asks whether to reuse them.
 */
function repeating(run: Run, asked: string, resumes = false) {
  const definition = {
    label: "Definition",
    help: "The pipeline has changed since this run.",
    options: { latest: "The current definition", same: "The definition of this run" },
  };
  const repeat = { repeat: "Repeat every step" };
  const reuse = { reuse: "Reuse the successful steps" };
  const steps = {
    label: "Earlier steps",
    help: "A step of finally has run, and may have undone what earlier steps did.",
    options: resumes ? { ...reuse, ...repeat } : { ...repeat, ...reuse },
  };
  const isInDoubt = asked === "failed" && Boolean(run.keeping_start);
  const fields = { ...(run.outdated && { definition }), ...(isInDoubt && { steps }) };
  const isLatest = (values: Values) => values.definition === "latest";
  const startOf = (values: Values) => (values.steps === "repeat" ? "start" : asked);
  return {
    fields: run.outdated || isInDoubt ? (fields as Record<keyof Values, Field>) : undefined,
    preview: (values: Values) => isLatest(values) && <RerunPlan run={run} from={startOf(values)} />,
    command(values: Values) {
      const latest = isLatest(values);
      const from = startOf(values);
      const resume = resumes && from !== "start";
      // Unless the viewer has chosen, the node decides whether the failed steps are a safe start.
      const isChosen = isInDoubt || from !== "failed";
      const flags = [
        ...(resume ? ["--resume"] : []),
        ...(isChosen ? ["--from", from] : []),
        ...(latest ? ["--latest"] : []),
      ];
      return {
        ...verb("run", "rerun", run.id, ...flags),
        ...json({
          ...(resume && { resume }),
          ...(isChosen && { from }),
          ...(latest && { latest }),
        }),
      };
    },
    goTo: ({ run_id }: RunBegun) => pageOf("run", run_id),
  };
}

export function Rerun({
  run,
  from,
  label,
  main,
}: {
  run: Run;
  from: string;
  label: string;
  main?: boolean;
}) {
  if (run.archived) return <Archived label={label} noun="run" />;
  const place = from === "start" ? "the start" : from === "failed" ? "the failed steps" : from;
  const saved = run.checkpoints?.join(", ");
  return (
    <Action
      label={label}
      title={`Rerun ${run.pipeline} from ${place}`}
      main={main}
      scopes={["run"]}
      note="This starts a new run with the same inputs. An earlier step also runs again if its artifacts are needed and have expired."
      context={
        saved && (
          <p className="ask">
            The steps start from scratch. To continue {saved} from a checkpoint, use Resume.
          </p>
        )
      }
      {...repeating(run, from)}
    />
  );
}

interface Props {
  run: Run;
  /** Further actions, for the menu. */
  children?: ReactNode;
}

/** A button that repeats the failed steps, from their checkpoints if they have any. */
export function RerunFailed({ run, main, children }: Props & { main?: boolean }) {
  const saved = run.checkpoints?.join(", ");
  const rerun = <Rerun run={run} from="failed" label="Rerun failed steps" main={main && !saved} />;
  return (
    <>
      {saved ? (
        <Action
          label="Resume"
          title={`Resume ${run.pipeline}`}
          note={`This starts a new run from the failed steps. These steps continue from their checkpoints: ${saved}.`}
          main={main}
          scopes={["run"]}
          {...repeating(run, "failed", true)}
        />
      ) : (
        rerun
      )}
      <More>
        {saved && rerun}
        {children}
      </More>
    </>
  );
}

export function RunActions({ run, rerun, children }: Props & { rerun?: RunView }) {
  const clean = run.state === "succeeded";
  const again = <Rerun run={run} from="start" label="Run again" main={clean} />;
  // A rerun that hasn't failed makes another unlikely.
  if (run.finished_at && !clean && rerun && !["failed", "cancelled"].includes(rerun.state))
    return (
      <>
        <ButtonTo href={pageOf("run", rerun.id)} scopes={["read"]} className="main">
          Open the rerun
        </ButtonTo>
        <More>
          <Rerun run={run} from="failed" label="Rerun failed steps" />
          {again}
          {children}
        </More>
      </>
    );
  if (run.finished_at && !clean)
    return (
      <RerunFailed run={run} main>
        {again}
        {children}
      </RerunFailed>
    );
  return (
    <>
      {clean ? (
        again
      ) : (
        <Action
          label="Cancel"
          destructive
          title={`Cancel this run of ${run.pipeline}`}
          scopes={["run"]}
          command={() => verb("run", "cancel", run.id)}
        />
      )}
      <More>{children}</More>
    </>
  );
}
