import type { ReactNode } from "react";
import { pageOf } from "@/lib/address";
import { count, displayName } from "@/lib/format";
import type { Source } from "@/lib/queries";
import type { QueuedJob } from "@/lib/schema";
import type { Queue } from "@/lib/waiting";
import { Loaded } from "../feedback";
import { Link } from "../link";
import { Notices } from "../notices";
import { Time } from "../text";
import { WaitingReasons } from "./reasons";
import { StateWithProgress } from "./progress";
import { Steering } from "./steering";

/** Each explanation takes a request every few seconds. */
const EXPLAINED = 8;

function needsExplaining({ standing, tasks, gpu_wait }: QueuedJob) {
  // The sentences of these jobs already have the cause.
  if (standing === "held" || gpu_wait) return false;
  return standing !== "running" || tasks > 1;
}

function Entry({ job, isExplained }: { job: QueuedJob; isExplained: boolean }) {
  const { id, position, priority, timeout, notices } = job;
  const name = displayName(job);
  return (
    <li aria-label={name}>
      <Link href={pageOf("job", id)}>{name}</Link>
      <div>
        {/* The explanation has the time at which the job is due. */}
        <StateWithProgress job={isExplained ? { ...job, due_at: null } : job} />
        {position && ` · #${position}`}
        {` · priority ${priority}`}
        {timeout && ` · timeout ${timeout}`}
        {" · submitted "}
        <Time at={job.submitted_at} />
        {isExplained ? (
          <div className="mute">
            <WaitingReasons id={id} />
          </div>
        ) : (
          <Notices notices={notices} />
        )}
      </div>
      <div className="row">
        <Steering job={job} />
      </div>
    </li>
  );
}

/** Unfinished jobs in starting order, each with the actions that change its place. */
export function QueueList({ source, empty }: { source: Source<Queue>; empty: ReactNode }) {
  const explained = source.data?.jobs.filter(needsExplaining).slice(0, EXPLAINED) ?? [];
  return (
    <Loaded source={source} what="the queue">
      {({ jobs, omitted }) =>
        jobs.length || omitted ? (
          <>
            <ul className="attention">
              {jobs.map((job) => (
                <Entry key={job.id} job={job} isExplained={explained.includes(job)} />
              ))}
            </ul>
            {omitted > 0 && (
              <p className="mute">
                This list leaves out {count(omitted, "job")} at the end of the queue.{" "}
                <Link href="/jobs">Show all jobs</Link>
              </p>
            )}
          </>
        ) : (
          empty
        )
      }
    </Loaded>
  );
}
