"use client";

import { CommandForm } from "@/components/action";
import { DraftStatus, Editor, useCheck } from "@/components/editor";
import { Loaded } from "@/components/feedback";
import { SpecForm } from "@/components/job/spec-form";
import { SpecPreview } from "@/components/job/spec-preview";
import { Subject } from "@/components/link";
import { Page } from "@/components/page";
import { hasPage, pageOf, useParams } from "@/lib/address";
import { resumeJob, submitJob } from "@/lib/command";
import { useDraft } from "@/lib/draft";
import { shortId } from "@/lib/format";
import { useApi } from "@/lib/queries";
import type { Accepted, Plan } from "@/lib/schema";

const EXAMPLE = `name: hello
type: command
shell: echo "Hello from $(hostname)"
timeout: 1m
`;

/** A spec with a trigger defines a schedule or a trigger in place of a job. */
function pageOfAccepted({ id, defined = "" }: Accepted) {
  const [kind = "", name = ""] = defined.split("/");
  return hasPage(kind) ? pageOf(kind, name) : pageOf("job", id);
}

interface Props {
  subject: string;
  initial: string;
  /** The job whose checkpoint the new job takes over. */
  resumes?: string;
}

function JobForm({ subject, initial, resumes }: Props) {
  const draft = useDraft(subject, initial);
  const check = useCheck<Plan>("/jobs/plan", draft.text);
  return (
    <div className="halves">
      <div className="stack">
        <SpecForm draft={draft} />
        <Loaded source={check} what="the validation">
          {(plan) => <SpecPreview plan={plan} />}
        </Loaded>
      </div>
      <CommandForm
        label={resumes ? "Resume job" : "Run job"}
        scopes={["run"]}
        commands={[resumes ? resumeJob(resumes, draft.text) : submitJob(draft.text)]}
        goTo={pageOfAccepted}
        onDone={draft.sent}
        beside={<DraftStatus draft={draft} />}
      >
        <Editor label="Spec" language="yaml" draft={draft} errors={check.places} route="/jobs" />
      </CommandForm>
    </div>
  );
}

export default function NewJob() {
  const { from, resume } = useParams();
  const original = useApi(
    "/jobs/{id}/source",
    { id: from, resume: resume ? true : undefined },
    { enabled: Boolean(from), live: false },
  );
  if (!from)
    return (
      <Page title="New job" summary="The node validates the spec as you type.">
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
          />
        )}
      </Loaded>
    </Page>
  );
}
