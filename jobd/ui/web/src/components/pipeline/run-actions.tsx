import { Action } from "../action";
import { Archived } from "../archived";
import { pageOf } from "@/lib/address";
import { json } from "@/lib/api";
import { verb } from "@/lib/command";
import type { RunBegun, RunView } from "@/lib/schema";

export function Rerun({
  run,
  from,
  label,
  main,
}: {
  run: RunView;
  from: string;
  label: string;
  main?: boolean;
}) {
  if (run.archived) return <Archived label={label} noun="run" />;
  const place = from === "start" ? "the start" : from === "failed" ? "the failed steps" : from;
  return (
    <Action
      label={label}
      title={`Rerun ${run.pipeline} from ${place}`}
      main={main}
      scopes={["run"]}
      note="This starts a new run with the same definition and inputs. An earlier step also runs again if its artifacts are needed and have expired."
      command={() => ({ ...verb("run", "rerun", run.id, "--from", from), ...json({ from }) })}
      goTo={({ run_id }: RunBegun) => pageOf("run", run_id)}
    />
  );
}

export function RunActions({ run }: { run: RunView }) {
  if (!run.finished_at)
    return (
      <Action
        label="Cancel"
        destructive
        title={`Cancel this run of ${run.pipeline}`}
        scopes={["run"]}
        command={() => verb("run", "cancel", run.id)}
      />
    );
  const clean = run.state === "succeeded";
  return (
    <>
      <Rerun run={run} from="start" label="Run again" main={clean} />
      {!clean && <Rerun run={run} from="failed" label="Rerun failed steps" main />}
    </>
  );
}
