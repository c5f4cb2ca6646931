// How far a job is, whether its GPU is working, and whether its loss falls.

import { useMemo, useState, type ReactNode } from "react";
import { Chart } from "@/components/chart";
import { Curves, CurveSettings, isDrawn } from "@/components/curves";
import { Failure } from "@/components/feedback";
import { useTask } from "@/components/job/log";
import { ProgressBar } from "@/components/job/progress";
import { Facts } from "@/components/page";
import { penOf } from "@/components/pen";
import { bytes, celsius, count, figure, number, percent } from "@/lib/format";
import { METRICS_MS, progressText } from "@/lib/metrics";
import { useApi } from "@/lib/queries";
import type {
  GpuUse,
  JobDetail,
  JobMetrics,
  JobProgress,
  MetricSeries,
  Usage,
  UsageSeries,
} from "@/lib/schema";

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

function useMetrics(job: JobDetail) {
  return useApi(
    "/jobs/{id}/metrics",
    { id: job.id, task: useTask(job) },
    { everyMs: job.state === "running" ? METRICS_MS : undefined },
  );
}

/** Return whether a running job has curves. They share the first screen with its newest lines. */
export function useIsTraining(job: JobDetail) {
  const { data } = useMetrics(job);
  return job.state === "running" && Boolean(data?.series.some(isDrawn));
}

function Progress(progress: JobProgress) {
  const { done, total } = progress;
  return (
    <div className="headway">
      <p className="row spread">
        <strong>{progressText(progress)}</strong>
        {total ? <span className="mute">{`${number(done)} of ${number(total)}`}</span> : null}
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

const hasChart = ({ times }: UsageSeries) => times.length >= 3;

function UsageCharts({ series = [], gpus = [] }: Usage) {
  const charts = series.filter(hasChart).map(({ resource, gpu, ...points }) => {
    const at = gpus.findIndex(({ uuid }) => uuid === gpu);
    const scope = resource === "gpu_load_percent" ? "whole_card_load" : "whole_card_memory";
    const card = gpu && gpus.length > 1 ? `, card ${at + 1} of ${gpus.length}` : "";
    const title = RESOURCES[resource].title + card + wholeCard(gpus[at]?.[scope]);
    return <Chart key={title} {...RESOURCES[resource]} {...points} title={title} />;
  });
  return charts.length > 0 && <div className="usage-charts">{charts}</div>;
}

function Metric({ series }: { series: MetricSeries }) {
  const { name, last, best } = series;
  const curves = useMemo(() => [{ label: series.name, pen: penOf(0), series }], [series]);
  const figures = (
    <span>
      <strong className={typeof last === "number" ? undefined : "bad"}>{figure(last)}</strong>
      {best !== null && <span className="mute">, best {figure(best)}</span>}
    </span>
  );
  return <Curves name={name} curves={curves} caption={figures} />;
}

interface MetricsProps extends JobMetrics {
  /** The number of charts of usage that the button also shows. */
  foldedUsage: number;
  showsAll: boolean;
  setShowsAll: (showsAll: boolean) => void;
}

/** The node puts the main metric first. Those that have no curve yet go last. */
function Metrics(props: MetricsProps) {
  const { series, truncated, unreachable, foldedUsage, showsAll, setShowsAll } = props;
  const folded = series.slice(FIRST_CURVES).length + foldedUsage;
  const ordered = series.toSorted((a, b) => Number(isDrawn(b)) - Number(isDrawn(a)));
  const shown = ordered.slice(0, showsAll ? undefined : FIRST_CURVES);
  return (
    <div className="stack">
      <div className="halves">
        {shown.map((each) => (
          <Metric key={each.name} series={each} />
        ))}
      </div>
      <div className="row spread">
        {series.some(isDrawn) && <CurveSettings />}
        {folded > 0 && (
          <button onClick={() => setShowsAll(!showsAll)}>
            Show {showsAll ? "fewer metrics" : count(folded, "more metric")}
          </button>
        )}
      </div>
      {truncated && <p className="ask">A limit has left out some metrics or early attempts.</p>}
      {unreachable.length > 0 && (
        <p className="ask">
          The curves lack {count(unreachable.length, "attempt")}, because a node can't be reached.
        </p>
      )}
    </div>
  );
}

/** The children follow the curves, which belong on the first screen. */
export function Training({ job, children }: { job: JobDetail; children: ReactNode }) {
  const isRunning = job.state === "running";
  const task = useTask(job);
  const { data, error, refetch } = useMetrics(job);
  const usage = useUsage(job);
  const gpus = usage?.gpus ?? [];
  const usageCharts = usage?.series?.filter(hasChart).length ?? 0;
  const hasUsage = gpus.length > 0 || usageCharts > 0;
  // Below curves, these charts would push the log off the screen. The facts show the current usage.
  const foldedUsage = useIsTraining(job) ? usageCharts : 0;
  const [showsAll, setShowsAll] = useState(false);
  const progress = job.state !== "succeeded" && data?.progress;
  const hasMetrics = data !== undefined && data.series.length > 0;
  const isExpected = job.progress || Object.keys(job.metrics ?? {}).length > 0;
  return (
    <>
      {job.tasks > 1 && (progress || hasMetrics || hasUsage) && <h2>Task {task ?? 0}</h2>}
      {progress && <Progress {...progress} remaining_s={isRunning ? progress.remaining_s : null} />}
      {hasMetrics && <Metrics {...data} {...{ foldedUsage, showsAll, setShowsAll }} />}
      {children}
      {gpus.map((use) => (
        <Gpu key={use.uuid} use={use} isRunning={isRunning} />
      ))}
      {usage && (showsAll || !foldedUsage) && <UsageCharts {...usage} />}
      {error && !data && isExpected && <Failure error={error} retry={refetch} />}
    </>
  );
}
