// How far a job is, whether its GPU is working, and whether its loss falls.

import { useState } from "react";
import { Chart } from "@/components/chart";
import { Curves } from "@/components/curves";
import { Failure } from "@/components/feedback";
import { useTask } from "@/components/job/log";
import { ProgressBar } from "@/components/job/progress";
import { Facts } from "@/components/page";
import { bytes, celsius, count, figure, number, percent } from "@/lib/format";
import { METRICS_MS, progressText, resultsFirst } from "@/lib/metrics";
import { useApi } from "@/lib/queries";
import type { GpuUse, JobDetail, JobMetrics, JobProgress, Usage, UsageSeries } from "@/lib/schema";

const FIRST_CURVES = 2;

/** A finished job keeps its charts and the peak of its GPU memory. */
export function useUsage(job: JobDetail) {
  const isRunning = job.state === "running";
  return useApi(
    "/jobs/{id}/usage",
    { id: job.id, task: useTask(job) },
    {
      enabled: !job.pool,
      live: false,
      everyMs: isRunning ? 2000 : undefined,
    },
  ).data;
}

function Progress(progress: JobProgress) {
  const { label, done, total } = progress;
  return (
    <div className="headway">
      <p className="row spread">
        <strong>{progressText(progress)}</strong>
        <span className="mute">
          {[label, total && `${number(done)} of ${number(total)}`].filter(Boolean).join(" · ")}
        </span>
      </p>
      <ProgressBar {...progress} />
    </div>
  );
}

const wholeCard = (isWholeCard?: boolean) => (isWholeCard ? " (whole card)" : "");

function Gpu({ use, isRunning }: { use: GpuUse; isRunning: boolean }) {
  const ofMemory = wholeCard(use.whole_card_memory);
  return (
    <Facts
      facts={{
        "GPU load": isRunning && percent(use.load_percent) + wholeCard(use.whole_card_load),
        "GPU memory": isRunning && bytes(use.used_bytes) + ofMemory,
        [isRunning ? "Peak" : "Peak GPU memory"]: bytes(use.peak_bytes) + ofMemory,
        Temperature: isRunning && celsius(use.temperature_c),
      }}
    />
  );
}

const RESOURCES = {
  gpu_load_percent: { title: "GPU load", format: percent, capacity: 100 },
  gpu_memory_bytes: { title: "GPU memory", format: bytes },
  cpu_cores: { title: "CPU cores", format: figure },
  memory_bytes: { title: "Memory", format: bytes },
};

const isDrawn = ({ times }: UsageSeries) => times.length >= 3;

function UsageCharts({ series = [], gpus = [] }: Usage) {
  const charts = series.filter(isDrawn).map(({ resource, gpu, ...points }) => {
    const at = gpus.findIndex(({ uuid }) => uuid === gpu);
    const scope = resource === "gpu_load_percent" ? "whole_card_load" : "whole_card_memory";
    const card = gpu && gpus.length > 1 ? `, card ${at + 1} of ${gpus.length}` : "";
    const title = RESOURCES[resource].title + card + wholeCard(gpus[at]?.[scope]);
    return <Chart key={title} {...RESOURCES[resource]} {...points} title={title} />;
  });
  return charts.length > 0 && <div className="usage-charts">{charts}</div>;
}

function Metrics({ series, truncated, unreachable }: JobMetrics) {
  const [showsAll, setShowsAll] = useState(false);
  const shown = resultsFirst(series).slice(0, showsAll ? undefined : FIRST_CURVES);
  return (
    <div className="stack">
      <div className="halves">
        {shown.map((each) => (
          <Curves key={each.name} chosen={each} />
        ))}
      </div>
      {series.length > FIRST_CURVES && (
        <div>
          <button onClick={() => setShowsAll(!showsAll)}>
            Show {showsAll ? "fewer metrics" : count(series.length - FIRST_CURVES, "more metric")}
          </button>
        </div>
      )}
      {truncated && <p className="ask">A limit has left out some metrics or early attempts.</p>}
      {unreachable.length > 0 && (
        <p className="ask">
          The curves lack {count(unreachable.length, "attempt")}, because a node can't be reached.
        </p>
      )}
    </div>
  );
}

export function Training({ job }: { job: JobDetail }) {
  const isRunning = job.state === "running";
  const task = useTask(job);
  const { data, error, refetch } = useApi(
    "/jobs/{id}/metrics",
    { id: job.id, task },
    { everyMs: isRunning ? METRICS_MS : undefined },
  );
  const usage = useUsage(job);
  const gpus = usage?.gpus ?? [];
  const hasUsage = gpus.length > 0 || usage?.series?.some(isDrawn);
  const progress = job.state !== "succeeded" && data?.progress;
  const hasMetrics = data !== undefined && data.series.length > 0;
  const isExpected = job.progress || Object.keys(job.metrics ?? {}).length > 0;
  return (
    <>
      {job.tasks > 1 && (progress || hasMetrics || hasUsage) && <h2>Task {task ?? 0}</h2>}
      {progress && <Progress {...progress} remaining_s={isRunning ? progress.remaining_s : null} />}
      {gpus.map((use) => (
        <Gpu key={use.uuid} use={use} isRunning={isRunning} />
      ))}
      {hasMetrics && <Metrics {...data} />}
      {usage && <UsageCharts {...usage} />}
      {error && !data && isExpected && <Failure error={error} retry={refetch} />}
    </>
  );
}
