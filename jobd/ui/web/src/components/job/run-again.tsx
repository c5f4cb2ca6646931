import { pageOf, pageOfGroup } from "@/lib/address";
import { verb } from "@/lib/command";
import type { Accepted, JobView } from "@/lib/schema";
import { Action, ButtonTo } from "../action";
import { Archived } from "../archived";

export function RunAgain({ job, main }: { job: JobView; main?: boolean }) {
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
    : "This starts a new job with the same spec.";
  return (
    <Action
      label="Run again"
      title={`Run ${job.name} again`}
      note={note}
      main={main}
      scopes={["run"]}
      command={() => verb("job", "retry", job.id)}
      goTo={({ id }: Accepted) => pageOf("job", id)}
    />
  );
}
