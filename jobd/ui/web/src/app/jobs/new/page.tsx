"use client";

import { WithExamples } from "@/components/examples";
import { Loaded } from "@/components/feedback";
import { JobForm } from "@/components/job/job-form";
import { Subject } from "@/components/link";
import { Page } from "@/components/page";
import { useParams } from "@/lib/address";
import { shortId } from "@/lib/format";
import { useApi } from "@/lib/queries";

const EXAMPLE = `name: hello
type: command
shell: echo "Hello from $(hostname)"
`;

export default function NewJob() {
  const { from, resume } = useParams();
  const original = useApi(
    "/jobs/{id}/source",
    { id: from, resume: resume ? true : undefined },
    { enabled: Boolean(from), live: false },
  );
  const job = useApi("/jobs/{id}", { id: from }, { enabled: Boolean(from), live: false }).data;
  if (!from)
    return (
      <Page
        title="New job"
        summary={<WithExamples summary="The node validates the spec as you type." />}
      >
        <JobForm subject="a new job" initial={EXAMPLE} />
      </Page>
    );
  return (
    <Page
      title={resume ? "Resume with changes" : "Run with changes"}
      summary={
        <p>
          Start a new job from the {resume ? "checkpoint" : "spec"} of{" "}
          <Subject of={`job/${from}`} />
        </p>
      }
    >
      <Loaded source={original} what="the spec">
        {({ source }) => (
          <JobForm
            key={from}
            subject={`a copy of job ${shortId(from)}`}
            initial={source}
            resumes={resume && from}
            failed={job?.state === "failed" ? job : undefined}
          />
        )}
      </Loaded>
    </Page>
  );
}
