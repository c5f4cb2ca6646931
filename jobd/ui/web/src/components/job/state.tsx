// A job's state. The API calls a job `running` once its tasks exist or its pool has taken it, which
// doesn't mean that any process has started.

import type { ReactNode } from "react";
import { useApi } from "@/lib/queries";
import type { JobView } from "@/lib/schema";
import type { Reason } from "@/lib/waiting";
import { Running, State } from "../state";
import { Elapsed, Time } from "../text";

interface PoolProps {
  name: string;
  job: string;
  /** The task to look at, instead of all the job's tasks. */
  task?: number;
  /** How many of the job's attempts have been handed over. */
  attempts: number;
  children: ReactNode;
}

/** Show the children only if the pool is known to have started one of the job's attempts. */
export function IfStartedInPool({ name, job, task, attempts, children }: PoolProps) {
  // All rows of a list share this request.
  const { data: pool, error } = useApi("/pools/{name}", { name }, { everyMs: 2000 });
  if (pool?.problem) return <State state="degraded">unknown, pool unavailable</State>;
  const waits =
    pool?.waits.filter((wait) => wait.job === job && wait.task === (task ?? wait.task)).length ?? 0;
  if (waits >= attempts) return <State state="pending">waiting in pool</State>;
  const listsAllWaits = pool && !error && pool.waits.length >= (pool.waiting ?? 0);
  return listsAllWaits ? children : <State state="pending">handed to pool</State>;
}

function Sentence({ job, state, children }: { job: JobView; state: string; children?: ReactNode }) {
  return (
    <span className="sentence" title={job.sentence}>
      <State state={state}>
        {job.sentence || job.state}
        {children}
      </State>
    </span>
  );
}

/** A pool starts an attempt without a write to the store, so no change notification tells of it. */
function Started({ job }: { job: JobView }) {
  const { id, pool, tasks } = job;
  const { data } = useApi("/jobs/{id}/explain", { id }, { enabled: tasks > 1 });
  const byState = (data?.reasons as Reason[] | undefined)?.find((each) => each.tasks)?.tasks;
  const attempts = byState ? (byState.running ?? 0) : 1;
  if (!attempts) return <Sentence job={job} state="pending" />;
  return pool ? (
    <IfStartedInPool name={pool} job={id} attempts={attempts}>
      <Running since={job.since} />
    </IfStartedInPool>
  ) : (
    <Sentence job={job} state="running">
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
export function JobState({ job }: { job: JobView }) {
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
