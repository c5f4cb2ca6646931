// Approve or reject a gate, with the facts that the decision depends on.

import { Action } from "@/components/action";
import { Loaded } from "@/components/feedback";
import { Section } from "@/components/page";
import { StepState } from "@/components/state";
import { Json } from "@/components/text";
import { isNotFound, json, url } from "@/lib/api";
import { option } from "@/lib/command";
import { shortId, tally } from "@/lib/format";
import { useApi } from "@/lib/queries";
import type { RunDetail, StepView } from "@/lib/schema";

/** Return who decided a gate. A token that no longer exists has no name. */
export const decider = ({ answered_by, answered_by_name }: StepView) =>
  answered_by && (answered_by_name || `token ${shortId(answered_by)}`);

export const Description = ({ step }: { step: StepView }) =>
  step.description && <p className="notice">{step.description}</p>;

function JobOutput({ id }: { id: string }) {
  const output = useApi("/jobs/{id}/output", { id }, { live: false });
  if (isNotFound(output.error)) return <Json value={null} />;
  return (
    <Loaded source={output} what="the output">
      {(value) => <Json value={value} />}
    </Loaded>
  );
}

const RunOutput = ({ id }: { id: string }) => (
  <Loaded source={useApi("/runs/{id}", { id })} what="the output">
    {({ outputs }) => <Json value={outputs} />}
  </Loaded>
);

function Output({ step }: { step: StepView }) {
  if (step.items) return <p>Items: {tally(step.items)}</p>;
  if (step.answered_by) return <p>Decided by {decider(step)}</p>;
  if (step.state !== "succeeded") return <p className="mute">{step.detail || "None"}</p>;
  if (step.run) return <RunOutput id={step.run} />;
  return step.job ? <JobOutput id={step.job} /> : <Json value={null} />;
}

/** A gate may follow hundreds of steps, and each output takes a request. */
const SHOWN_OUTPUTS = 5;

function Context({ run, step }: { run: RunDetail; step: StepView }) {
  const before = run.graph.filter(({ name }) => step.needs.includes(name));
  return (
    <div className="stack context">
      <p className="mute">
        Run {shortId(run.id)} of {run.pipeline}
      </p>
      <Description step={step} />
      {step.waits_for && <p className="notice">The step stops waiting for the {step.waits_for}.</p>}
      <Section title="Inputs">
        <Json value={run.inputs} />
      </Section>
      {before.slice(0, SHOWN_OUTPUTS).map((each) => (
        <Section key={each.name} title={`Output of ${each.name}`} aside={<StepState step={each} />}>
          <Output step={each} />
        </Section>
      ))}
      {before.length > SHOWN_OUTPUTS && (
        <p className="mute">
          These are the first {SHOWN_OUTPUTS} of the {before.length} steps before this gate.
        </p>
      )}
    </div>
  );
}

export function Answer({
  run,
  step,
  approve,
}: {
  run: RunDetail;
  step: StepView;
  approve: boolean;
}) {
  const label = approve ? (step.waits_for ? "Continue" : "Approve") : "Reject";
  return (
    <Action
      label={label}
      title={`${label} step ${step.name}`}
      main={approve && !step.waits_for}
      destructive={!approve}
      scopes={["run"]}
      context={<Context run={run} step={step} />}
      fields={{ comment: { label: "Comment" } }}
      command={({ comment }) => ({
        method: "POST",
        path: url("/runs/{id}/gates/{step}", { id: run.id, step: step.name }),
        ...json({ approve, comment }),
        jobctl: [
          "runs",
          "approve",
          run.id,
          step.name,
          ...(approve ? [] : ["--reject"]),
          ...option("comment", comment),
        ],
      })}
    />
  );
}
