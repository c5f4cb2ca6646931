import { number } from "@/lib/format";
import { METRICS_MS, progressText } from "@/lib/metrics";
import { useApi } from "@/lib/queries";
import type { JobProgress, JobRow, JobView } from "@/lib/schema";
import { State } from "../state";
import { JobState, runsUndisturbed } from "./state";

export const ProgressBar = ({ done, total }: JobProgress) =>
  total ? <progress aria-label="Progress" value={done} max={total} /> : null;

function RunningState({ job }: { job: JobView }) {
  // The stream of changes has no progress. All rows of a list share this request.
  const running = useApi(
    "/jobs",
    { state: "running", limit: 100 },
    { live: false, everyMs: METRICS_MS },
  );
  const { progress } = running.data?.items.find(({ id }) => id === job.id) ?? job;
  if (!progress) return <JobState job={job} />;
  return (
    <>
      {job.tasks > 1 ? (
        <>
          <JobState job={job} />{" "}
          <span className="mute">
            {number(progress.done)} of {number(job.tasks)} finished
          </span>
        </>
      ) : job.pool || runsUndisturbed(job) ? (
        <span className="sentence" title={progressText(progress)}>
          <State state="running">{progressText(progress)}</State>
        </span>
      ) : (
        <JobState job={job} />
      )}
      <ProgressBar {...progress} />
    </>
  );
}

/** A job's state in a list. */
export function StateWithProgress({ job }: { job: JobView & Partial<JobRow> }) {
  if (job.state === "succeeded" && (job.warned || job.notices?.some(({ ignored }) => !ignored)))
    return <State state="succeeded_with_warnings" />;
  const advances = job.state === "running" && !job.held && !job.cancel_requested;
  return advances ? <RunningState job={job} /> : <JobState job={job} />;
}
