import { pageOf, pageOfGroup } from "@/lib/address";
import { resumeJob, verb } from "@/lib/command";
import type { Accepted, JobDetail, JobView } from "@/lib/schema";
import { Action, ButtonTo } from "../action";
import { Archived } from "../archived";

type Job = JobView & Pick<JobDetail, "checkpoints">;

export const hasCheckpoint = (job: Job) => Boolean(job.checkpoints?.length);

const pageOfNewJob = ({ id }: Accepted) => pageOf("job", id);

/** The buttons that repeat a finished job, from scratch or from its checkpoint. */
export function RunAgain({ job, main }: { job: Job; main?: boolean }) {
  // Only its group can have a batch processed again, by a redrive or a reset.
  if (job.batch)
    return (
      <ButtonTo
        href={pageOfGroup(job.batch.topic, job.batch.group)}
        scopes={["read"]}
        className={main ? "main" : undefined}
      >
        Open consumer group
      </ButtonTo>
    );
  if (job.archived) return <Archived label="Run again" noun="job" />;
  const note = job.run
    ? "This starts a separate job outside the pipeline. To continue the pipeline, open the run and rerun this step there."
    : "This starts a new job with the same spec, and with any files as they were sent.";
  const canResume = hasCheckpoint(job);
  const shouldResume = canResume && job.state !== "succeeded";
  return (
    <>
      <Action
        label="Run again"
        title={`Run ${job.name} again`}
        note={note}
        context={
          canResume && (
            <p className="ask">
              The new job starts from scratch. To continue from the checkpoint, use Resume.
            </p>
          )
        }
        main={main && !shouldResume}
        scopes={["run"]}
        command={() => verb("job", "retry", job.id)}
        goTo={pageOfNewJob}
      />
      {canResume && (
        <Action
          label="Resume"
          title={`Resume ${job.name}`}
          note={note}
          context={<p>The new job takes over the checkpoint, and runs on the node that has it.</p>}
          main={main && shouldResume}
          scopes={["run"]}
          command={() => resumeJob(job.id)}
          goTo={pageOfNewJob}
        />
      )}
    </>
  );
}
