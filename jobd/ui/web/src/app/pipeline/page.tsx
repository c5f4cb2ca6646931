"use client";

import { Delete } from "@/components/action";
import { StoredDefinition } from "@/components/definition";
import { Empty } from "@/components/feedback";
import { More } from "@/components/more";
import { ObjectPage, Page, Tabs } from "@/components/page";
import { effectOfPause, Pause } from "@/components/pause";
import { PIPELINE_CHECK } from "@/components/pipeline/check";
import { RunTable } from "@/components/pipeline/runs";
import { Start } from "@/components/pipeline/start";
import { Time } from "@/components/text";
import { Trend } from "@/components/trend";
import { useParams } from "@/lib/address";
import { count } from "@/lib/format";
import { useApi } from "@/lib/queries";
import type { PipelineDetail } from "@/lib/schema";
import { Grid } from "./grid";

/** Pause the pipeline's own schedule or trigger, if it has one. */
function PauseStarts({ name, spec }: PipelineDetail) {
  const { event, webhook } = (spec.trigger ?? {}) as Record<string, unknown>;
  if (event || webhook) return <PauseTrigger name={name} />;
  return Boolean(spec.trigger || spec.schedule) && <PauseSchedule name={name} />;
}

function PauseTrigger({ name }: { name: string }) {
  const trigger = useApi("/triggers/{name}", { name }).data;
  if (!trigger) return null;
  return <Pause noun="trigger" name={name} paused={trigger.paused} note={effectOfPause(trigger)} />;
}

function PauseSchedule({ name }: { name: string }) {
  const state = useApi("/schedules/{name}", { name }).data?.state;
  if (!state || state === "finished") return null;
  return <Pause noun="schedule" name={name} paused={state === "paused"} />;
}

export default function Pipeline() {
  const { name = "", tab } = useParams();
  return (
    <ObjectPage noun="Pipeline" source={useApi("/pipelines/{name}", { name })}>
      {(pipeline) => (
        <Page
          title={name}
          description={pipeline.spec.description}
          summary={
            <>
              {count(pipeline.steps, "step")}, updated <Time at={pipeline.updated_at} />
            </>
          }
          actions={
            <>
              <Start pipeline={pipeline} label="Run" main={tab !== "definition"} />
              <More>
                <PauseStarts {...pipeline} />
                <Delete noun="pipeline" name={name} />
              </More>
            </>
          }
        >
          <Tabs
            tabs={{
              Runs: (
                <>
                  <Grid pipeline={name} />
                  <RunTable
                    filters={{ pipeline: name }}
                    empty={
                      <Empty command={`jobctl pipeline trigger ${name}`}>
                        This pipeline has not run yet.
                      </Empty>
                    }
                  />
                </>
              ),
              Trend: <Trend of="pipeline" name={name} kind="run" />,
              Definition: <StoredDefinition kind="pipeline" name={name} check={PIPELINE_CHECK} />,
            }}
          />
        </Page>
      )}
    </ObjectPage>
  );
}
