// A run's graph, and the step that is chosen in it.

import { Loaded } from "@/components/feedback";
import { useJobColumns } from "@/components/job/columns";
import { Log } from "@/components/job/log";
import { WhyItWaits } from "@/components/job/reasons";
import { JobState } from "@/components/job/state";
import { Linked, Subject } from "@/components/link";
import { Facts, Section } from "@/components/page";
import { Graph } from "@/components/pipeline/graph";
import { Rerun } from "@/components/pipeline/run-actions";
import { RunTable } from "@/components/pipeline/runs";
import { failsItsRun, StepState } from "@/components/state";
import { ListTable } from "@/components/table";
import { Elapsed, Time } from "@/components/text";
import { setParams, useParams } from "@/lib/address";
import { count, tally, words } from "@/lib/format";
import { useIsWide } from "@/lib/media";
import { useApi, useList } from "@/lib/queries";
import type { RunDetail, StepView } from "@/lib/schema";
import { Answer, decider, Description } from "./approval";

function StepJob({ id }: { id: string }) {
  return (
    <Loaded source={useApi("/jobs/{id}", { id })} what="the job">
      {(job) => (
        <>
          {!job.finished_at && <WhyItWaits job={job} />}
          <Log job={job} />
        </>
      )}
    </Loaded>
  );
}

function MapJobs({ run, step }: { run: string; step: string }) {
  const list = useList("/jobs", { run });
  const data = list.data?.filter((job) => job.step?.startsWith(`${step}/`));
  return (
    <ListTable
      label="Jobs"
      list={{ ...list, data }}
      columns={useJobColumns()}
      keyOf={(job) => job.id}
      empty={null}
    />
  );
}

const UNFINISHED = ["running", "pending", "waiting", "scheduled"];

/** A step is running as soon as its job exists, so the job's own state says more. */
function StateOfStep({ run, step }: { run: string; step: StepView }) {
  const isOpen = step.state === "running" && Boolean(step.job);
  const jobs = useApi("/jobs", { run, state: UNFINISHED, limit: 500 }, { enabled: isOpen }).data;
  const job = isOpen && jobs?.items.find(({ id }) => id === step.job);
  return job ? <JobState job={job} /> : <StepState step={step} />;
}

/** A longer list would push the log out of view, and the graph shows it anyway. */
const LISTED_NEEDS = 4;

function Step({ run, step }: { run: RunDetail; step: StepView }) {
  const { name, state } = step;
  const owner = step.reused ?? run.id;
  const actions =
    state === "waiting" ? (
      <>
        <Answer run={run} step={step} approve={false} />
        <Answer run={run} step={step} approve />
      </>
    ) : (
      run.finished_at && !step.is_final && <Rerun run={run} from={name} label="Rerun from here" />
    );
  return (
    <Section title={`Step ${name}`} aside={actions}>
      <Description step={step} />
      <Facts
        facts={{
          State: <StateOfStep run={run.id} step={step} />,
          Reason:
            step.reason === "cached" ? (
              <Linked text={step.detail} kind="job" />
            ) : (
              step.detail || (!["succeeded", "waiting"].includes(state) && words(step.reason))
            ),
          Needs:
            step.needs.length > LISTED_NEEDS
              ? count(step.needs.length, "step")
              : step.needs.join(", "),
          Items: step.items && tally(step.items),
          Duration: step.started_at && step.finished_at && (
            <Elapsed from={step.started_at} to={step.finished_at} />
          ),
          [step.waits_for ? "Waits until" : "Times out"]: state === "waiting" && step.due_at && (
            <Time at={step.due_at} />
          ),
          "Decided by": decider(step),
          Job: step.job && <Subject of={`job/${step.job}`} />,
          Run: step.run && <Subject of={`run/${step.run}`} />,
          "Reused from": step.reused && <Subject of={`run/${step.reused}`} />,
        }}
      />
      {step.job && <StepJob id={step.job} />}
      {step.items &&
        (step.kind === "pipeline" ? (
          <RunTable filters={{ of_run: owner }} empty={null} />
        ) : (
          <MapJobs run={owner} step={name} />
        ))}
    </Section>
  );
}

/** The states that most need a look come first. */
const STATES = [
  "failed",
  "waiting",
  "running",
  "cancelled",
  "pending",
  "succeeded",
  "skipped",
  "omitted",
];

function StepChoice({
  steps,
  chosen,
  onChoose,
}: {
  steps: StepView[];
  chosen?: StepView;
  onChoose: (name: string) => void;
}) {
  return (
    <select
      aria-label="Go to step"
      value={chosen?.name}
      onChange={(event) => onChoose(event.target.value)}
    >
      {STATES.map((state) => {
        const names = steps.filter((step) => step.state === state).map((step) => step.name);
        return (
          names.length > 0 && (
            <optgroup key={state} label={`${names.length} ${state}`}>
              {names.map((name) => (
                <option key={name}>{name}</option>
              ))}
            </optgroup>
          )
        );
      })}
    </select>
  );
}

/** The pixels of a wide screen that neither the graph nor the step gets. */
const MENU_AND_GAPS = 256;

export function Steps({ run }: { run: RunDetail }) {
  const { step: name } = useParams();
  const [urgent] = ["waiting", "running", "failed"].flatMap((state) =>
    run.graph.filter((step) => step.state === state),
  );
  const culprit = run.state === "failed" ? run.graph.find(failsItsRun) : undefined;
  const chosen = run.graph.find((step) => step.name === name) ?? culprit ?? urgent ?? run.graph[0];
  const choose = (step: string) =>
    setParams({ step, q: null, line: null, attempt: null, task: null });
  const isWide = useIsWide();
  return (
    <div className="beside">
      <Graph
        room={isWide ? (innerWidth - MENU_AND_GAPS) / 2 : undefined}
        steps={run.graph}
        chosen={chosen}
        caption={(step) => <StateOfStep run={run.id} step={step} />}
        onChoose={(step) => choose(step.name)}
        focusKey={name}
        controls={<StepChoice steps={run.graph} chosen={chosen} onChoose={choose} />}
      />
      {chosen && <Step key={chosen.name} run={run} step={chosen} />}
    </div>
  );
}
