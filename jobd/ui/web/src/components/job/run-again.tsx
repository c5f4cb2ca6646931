import type { ReactNode } from "react";
import { pageOf, pageOfGroup } from "@/lib/address";
import { retryJob } from "@/lib/command";
import type { Accepted, JobDetail, JobView } from "@/lib/schema";
import { Action, ButtonTo } from "../action";
import { Archived } from "../archived";
import { More } from "../more";

type Job = JobView & Pick<JobDetail, "checkpoints" | "outdated" | "changes" | "spec">;

export const workspaceOf = (job: Job) => (job.spec.workspace as { id: string } | undefined)?.id;

/** A workspace outlasts its jobs, and every run continues there, so none needs a resume. */
export const hasCheckpoint = (job: Job) => Boolean(job.checkpoints?.length) && !workspaceOf(job);

/** Return the things that were changed for a job, such as "limit, $DRY_RUN, the arguments". */
export function changesOf({ changes }: Job) {
  if (!changes) return "";
  const parts = [
    ...(changes.whole_input ? ["the input"] : changes.input),
    ...changes.environment.map((name) => `$${name}`),
    changes.args && "the arguments",
    changes.tasks && "the number of tasks",
    ...changes.files,
  ];
  return parts.filter(Boolean).join(", ");
}

/** Return a sentence about the values that a repeat with the current definition takes from a job. */
function keptOf(job: Job) {
  // An earlier release started the job, and didn't record its changes.
  if (!job.changes)
    return "Either way, the input and the date stay the same. The current definition brings its own variables and arguments.";
  const changes = changesOf(job);
  if (!changes) return "Either way, the date stays the same.";
  return `Either way, the new job keeps the date and this run's changes: ${changes}.`;
}

const definitionField = (job: Job) => ({
  label: "Definition",
  help: `The definition has changed since this job. ${keptOf(job)}`,
  options: { latest: "The current definition", same: "The definition of this job" },
});

/** The parts of a dialog that repeats a job. If its definition has changed, it offers both. */
const retrying = (job: Job, resume: boolean) => ({
  fields: job.outdated ? { definition: definitionField(job) } : undefined,
  command: (values: Record<"definition", string>) =>
    retryJob(job.id, { resume, latest: values.definition === "latest" }),
  goTo: ({ id }: Accepted) => pageOf("job", id),
});

/** Return the buttons that repeat a finished job. The likeliest comes first. */
function repeating(job: Job, main?: boolean) {
  // Only its group can have a batch processed again, by a redrive or a reset.
  if (job.batch)
    return [
      <ButtonTo
        href={pageOfGroup(job.batch.topic, job.batch.group)}
        scopes={["read"]}
        className={main ? "main" : undefined}
      >
        Open consumer group
      </ButtonTo>,
    ];
  if (job.archived) return [<Archived label="Run again" noun="job" />];
  const note = job.run
    ? "This starts a separate job outside the pipeline. To continue the pipeline, open the run and rerun this step there."
    : job.outdated
      ? "This starts a new job."
      : "This starts a new job with the same spec, and with any files as they were sent.";
  const canResume = hasCheckpoint(job);
  const shouldResume = canResume && job.state !== "succeeded";
  const again = (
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
      {...retrying(job, false)}
    />
  );
  const resume = canResume && (
    <Action
      label="Resume"
      title={`Resume ${job.name}`}
      note={note}
      context={<p>The new job takes over the checkpoint, and runs on the node that has it.</p>}
      main={main && shouldResume}
      scopes={["run"]}
      {...retrying(job, true)}
    />
  );
  return shouldResume ? [resume, again] : [again, resume];
}

/** A button that repeats a finished job, and a menu with the other way and the children. */
export function RunAgain({
  job,
  main,
  children,
}: {
  job: Job;
  main?: boolean;
  children?: ReactNode;
}) {
  const [likely, other] = repeating(job, main);
  return (
    <>
      {likely}
      <More>
        {other}
        {children}
      </More>
    </>
  );
}
