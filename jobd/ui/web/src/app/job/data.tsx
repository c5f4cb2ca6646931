// What went into a job, and what came out.

import { Download } from "@/components/download";
import { Loaded } from "@/components/feedback";
import { fileName, TaskChoice, useTask } from "@/components/job/log";
import { Section } from "@/components/page";
import { Json } from "@/components/text";
import { isNotFound, url } from "@/lib/api";
import { bytes } from "@/lib/format";
import { useApi } from "@/lib/queries";
import type { JobDetail } from "@/lib/schema";

export function Data({ job }: { job: JobDetail }) {
  const { id } = job;
  const task = useTask(job);
  const mayHaveOutput = job.state === "succeeded" || job.tasks > 1;
  const output = useApi("/jobs/{id}/output", { id, task }, { enabled: mayHaveOutput, live: false });
  const none = !mayHaveOutput || isNotFound(output.error);
  // An output that the node has rejected is kept as a file.
  const rejected = useApi("/jobs/{id}/artifacts", { id }, { enabled: none }).data?.items.find(
    (file) => none && file.task === Number(task ?? 0),
  );
  const path = rejected
    ? url("/jobs/{id}/artifacts/{name}", { id, name: rejected.name, task })
    : url("/jobs/{id}/output", { id, task });
  const aside = (
    <>
      <TaskChoice job={job} />
      {(rejected || (!none && output.data !== undefined)) && (
        <Download name={fileName(job, task, "output.json")} path={path} />
      )}
    </>
  );
  return (
    <div className="halves">
      <Section title="Input">
        <Json value={job.spec.input} />
      </Section>
      <Section title="Output" aside={aside}>
        {none ? (
          <p className="mute">
            {rejected
              ? `The node has rejected an output of ${bytes(rejected.size_bytes)}.`
              : "None"}
          </p>
        ) : (
          <Loaded source={output} what="the output">
            {(value) => <Json value={value} />}
          </Loaded>
        )}
      </Section>
    </div>
  );
}
