// A job's state. The API calls a job `running` once its tasks exist or its pool has taken it, which
// doesn't mean that any process has started.

import type { ReactNode } from "react";
import { useApi } from "@/lib/queries";
import type { JobView } from "@/lib/schema";
import { State } from "../state";
import { Elapsed, Time, withCode } from "../text";

function Sentence({ job, state, children }: { job: JobView; state: string; children?: ReactNode }) {
  return (
    <span className="sentence" title={job.sentence}>
      <State state={state}>
        {withCode(job.sentence || job.state)}
        {children}
      </State>
    </span>
  );
}

/**
 * Pools and GPUs change a job's sentence without a write to the store, so no change notification
 * tells of it. All rows of a list share this request.
 */
function useLive(job: JobView) {
  const enabled = job.state === "pending" || (job.state === "running" && Boolean(job.pool));
  const queue = useApi("/queue", { limit: 100 }, { enabled, live: false, everyMs: 3000 }).data;
  const live = queue?.items.find(({ id, revision }) => id === job.id && revision === job.revision);
  return enabled && live
    ? { ...job, sentence: live.sentence, awaits_start: live.awaits_start }
    : job;
}

function Started({ job }: { job: JobView }) {
  return (
    <Sentence job={job} state={job.awaits_start ? "pending" : "running"}>
      {runsUndisturbed(job) && (
        <>
          {" "}
          <Elapsed from={job.since} />
        </>
      )}
    </Sentence>
  );
}

/** Whether the node has nothing to add to the state `running`. */
export const runsUndisturbed = ({ state, sentence }: JobView) =>
  state === "running" && sentence === state;

/** The node's sentence about a job, with the times that keep changing. */
export function JobState(props: { job: JobView }) {
  const job = useLive(props.job);
  const { state, held, cancel_requested, due_at } = job;
  if (held && !cancel_requested) return <Sentence job={job} state="paused" />;
  if (state === "running" && !cancel_requested) return <Started job={job} />;
  return (
    <Sentence job={job} state={state}>
      {due_at && (
        <>
          , due <Time at={due_at} />
        </>
      )}
    </Sentence>
  );
}
