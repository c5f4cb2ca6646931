"use client";

import dynamic from "next/dynamic";
import { Delete } from "@/components/action";
import { Start } from "@/components/definition/start";
import { History } from "@/components/events";
import { Link, Subject } from "@/components/link";
import { Notices } from "@/components/notices";
import { Facts, ObjectPage, Page, Section, Tabs } from "@/components/page";
import { RunActions } from "@/components/pipeline/run-actions";
import { Inputs } from "@/components/pipeline/runs";
import { RunState, StepState, stepState } from "@/components/state";
import { linkColumn, numberColumn, Table } from "@/components/table";
import { Elapsed, Id, Json, Time } from "@/components/text";
import { Timeline } from "@/components/timeline";
import { pageOf, useParams } from "@/lib/address";
import { get } from "@/lib/api";
import { tally } from "@/lib/format";
import { useApi, useRead } from "@/lib/queries";
import type { RunDetail, RunView, StepView } from "@/lib/schema";
import { Steps } from "./steps";

const Definition = dynamic(() => import("./definition"));

function StepTimes({ run }: { run: RunDetail }) {
  return (
    <Table<StepView>
      label="Steps"
      rows={run.graph}
      keyOf={(step) => step.name}
      columns={[
        linkColumn(
          "Step",
          (step) => step.name,
          (step) => pageOf("run", run.id, { step: step.name }),
        ),
        { title: "State", width: 160, cell: (step) => <StepState step={step} /> },
        {
          title: "Timeline",
          cell: (step) =>
            !step.reused && (
              <Timeline
                state={stepState(step)}
                span={[step.started_at, step.finished_at]}
                within={[run.created_at, run.finished_at]}
              />
            ),
        },
        numberColumn("Duration", (step) => (
          <Elapsed from={step.started_at} to={step.finished_at} />
        )),
      ]}
    />
  );
}

function RunWithChanges({ run }: { run: RunDetail }) {
  const { data, error } = useApi("/definitions/{name}", { name: run.pipeline, kind: "pipeline" });
  if (error || !data?.spec?.inputs) return null;
  return <Start definition={data} repeats={run} />;
}

const DeleteRun = ({ run }: { run: RunDetail }) => (
  <Delete
    noun="run"
    name={run.pipeline}
    id={run.id}
    title={`Delete this run of ${run.pipeline}`}
    context={
      <p className="ask">This also deletes its jobs and sub-runs, with their logs and artifacts.</p>
    }
  />
);

/** Return a run's newest rerun or, if that was also rerun, the end of the chain. */
async function readLastRerun(id?: string): Promise<RunView | null> {
  const [rerun] = (await get("/runs", { parent_run: id, limit: 1 })).items;
  if (!rerun) return null;
  return (await readLastRerun(rerun.id)) ?? rerun;
}

export default function Run() {
  const source = useApi("/runs/{id}", { id: useParams().id });
  const id = source.data?.id;
  const enabled = Boolean(source.data?.finished_at);
  const rerun = useRead(["last rerun", id], () => readLastRerun(id), { enabled }).data ?? undefined;
  return (
    <ObjectPage noun="Run" source={source}>
      {(run) => (
        <Page
          title={`Run of ${run.pipeline}`}
          summary={
            <>
              <RunState run={run} /> · {run.detail || tally(run.steps)}
            </>
          }
          actions={
            <RunActions run={run} rerun={rerun}>
              <RunWithChanges run={run} />
              {run.finished_at && <DeleteRun run={run} />}
            </RunActions>
          }
        >
          <Notices notices={run.notices} />
          <Facts
            facts={{
              Id: <Id id={run.id} />,
              Pipeline: <Link href={pageOf("pipeline", run.pipeline)}>{run.pipeline}</Link>,
              Inputs: run.inputs_summary && <Inputs run={run} />,
              Started: <Time at={run.created_at} />,
              Duration: run.finished_at && <Elapsed from={run.started_at} to={run.finished_at} />,
              "Rerun of": run.parent_run && <Subject of={`run/${run.parent_run}`} />,
              "Latest rerun": rerun && (
                <>
                  <Subject of={`run/${rerun.id}`} /> <RunState run={rerun} />
                </>
              ),
              "Step of": run.of_run && <Subject of={`run/${run.of_run}`} />,
            }}
          />
          <Tabs
            tabs={{
              Steps: <Steps run={run} />,
              Timeline: <StepTimes run={run} />,
              "Inputs and outputs": (
                <div className="halves">
                  <Section title="Inputs">
                    <Json value={run.inputs} />
                  </Section>
                  <Section title="Outputs">
                    <Json value={run.outputs} />
                  </Section>
                </div>
              ),
              Definition: <Definition run={run} />,
              History: <History kind="run" id={run.id} />,
            }}
          />
        </Page>
      )}
    </ObjectPage>
  );
}
