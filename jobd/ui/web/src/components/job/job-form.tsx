// The editor of a new job's spec. Its button runs the job, or saves it if it has a lasting trigger.

import { pageOf } from "@/lib/address";
import {
  conditional,
  correctJob,
  putSpec,
  replaceDefinition,
  resumeJob,
  submitJob,
} from "@/lib/command";
import { nounOf } from "@/lib/definitions";
import { useDraft } from "@/lib/draft";
import { useApi } from "@/lib/queries";
import type { Accepted, DefinitionView, JobView, Plan } from "@/lib/schema";
import { readSpec } from "@/lib/spec-text";
import { definedBy, withoutTrigger, type Defined } from "@/lib/spec-trigger";
import { Action, CommandForm, type FormProps } from "../action";
import { Owner } from "../definition/owner";
import { DraftStatus, Editor, useCheck } from "../editor";
import { Loaded } from "../feedback";
import { Facts } from "../page";
import { Value } from "../text";
import { SpecForm } from "./spec-form";
import { SpecPreview } from "./spec-preview";

const pageOfJob = ({ id }: Accepted) => pageOf("job", id);

function running(spec: string, resumes?: string, failed?: JobView): FormProps<Accepted> {
  const plain = resumes ? resumeJob(resumes, spec) : submitJob(spec);
  // Under another name, the spec was only the model for other work.
  const corrects = failed && failed.name === readSpec(spec)?.name;
  return {
    label: resumes ? "Resume job" : "Run job",
    scopes: ["run"],
    commands: [corrects ? correctJob(failed.id, spec, resumes) : plain],
    goTo: pageOfJob,
  };
}

const askToReplace = (existing: DefinitionView) => ({
  title: `Replace ${nounOf(existing)} ${existing.name}`,
  note: "The cluster keeps no earlier version. To keep both definitions, choose another name. To try your spec, use Run once.",
  context: (
    <>
      <Facts
        facts={{
          "Now runs": <Value mono text={existing.runs} />,
          "Started by": existing.started_by,
        }}
      />
      {existing.owner && <Owner {...existing.owner} />}
    </>
  ),
});

function saving(spec: string, { kind, name }: Defined, existing?: DefinitionView) {
  const form: FormProps<Accepted> = {
    label: "Save",
    scopes: ["write", "run"],
    commands: [],
    goTo: () => pageOf(kind, name),
  };
  if (!name) return form;
  if (existing)
    return {
      ...form,
      commands: [replaceDefinition(existing, kind, spec)],
      question: askToReplace(existing),
    };
  // The name may be in use by now, and the user hasn't been asked.
  return { ...form, commands: [conditional(putSpec(kind, name, spec))] };
}

const RunOnce = ({ spec }: { spec: string }) => (
  <Action
    label="Run once"
    title="Run this spec once"
    note="This starts one job without the trigger, and saves no definition."
    scopes={["run"]}
    command={() => submitJob(withoutTrigger(spec))}
    goTo={pageOfJob}
  />
);

interface Props {
  subject: string;
  initial: string;
  /** The job whose checkpoint the new job takes over. */
  resumes?: string;
  /** The failed job from which the spec comes. */
  failed?: JobView;
}

export function JobForm({ subject, initial, resumes, failed }: Props) {
  const draft = useDraft(subject, initial);
  const check = useCheck<Plan>("/jobs/plan", draft.text);
  // The node refuses to resume with a trigger.
  const defined = resumes ? undefined : definedBy(draft.text);
  const name = defined?.name;
  const namesakes = useApi("/definitions", { name }, { enabled: Boolean(name) }).data?.items;
  // If a pipeline and a job share the name, the job comes last.
  const existing = namesakes?.find(({ kind }) => kind === defined?.kind) ?? namesakes?.at(-1);
  return (
    <div className="halves">
      <div className="stack">
        <SpecForm draft={draft} />
        <Loaded source={check} what="the validation">
          {(plan) => <SpecPreview plan={plan} />}
        </Loaded>
      </div>
      <CommandForm
        {...(defined
          ? saving(draft.text, defined, existing)
          : running(draft.text, resumes, failed))}
        onDone={draft.sent}
        beside={
          <>
            {defined && <RunOnce spec={draft.text} />}
            <DraftStatus draft={draft} />
            {defined && !name && <span className="ask">Add a name to the spec.</span>}
            {existing && (
              <span className="ask">
                Saving replaces the {nounOf(existing)} {name}.
              </span>
            )}
          </>
        }
      >
        <Editor label="Spec" language="yaml" draft={draft} errors={check.places} route="/jobs" />
      </CommandForm>
    </div>
  );
}
