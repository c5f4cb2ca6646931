import type { PipelineRead } from "@/lib/schema";
import { Places } from "../feedback";
import { NextRuns } from "../next-runs";
import { Graph } from "./graph";

/** What the editor of a pipeline shows beside the text. */
export const PIPELINE_CHECK = {
  path: "/pipelines/validate",
  show: ({ warnings, graph = [], cron }: PipelineRead) => (
    <>
      {warnings.length > 0 && (
        <div className="notice ask">
          <Places places={warnings} />
        </div>
      )}
      {cron && <NextRuns {...cron} />}
      <Graph
        down
        steps={graph}
        caption={(step) => <span className="mute">{step.is_final ? "finally" : step.kind}</span>}
      />
    </>
  ),
};
