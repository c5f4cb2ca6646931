// The curves of one metric, and the settings that all curves on a page share.

import { useCallback, useMemo, type ReactNode } from "react";
import { setParams, useParams } from "@/lib/address";
import { counts, curveOf, fittingRange, smooth, type Measure } from "@/lib/curve";
import { duration, figure } from "@/lib/format";
import type { MetricSeries } from "@/lib/schema";
import { Plot, SECONDS, WHOLE } from "./chart";
import { Choice } from "./filters";
import type { Pen } from "./pen";

export interface Curve {
  label: string;
  pen: Pen;
  series: MetricSeries;
}

/** Smoothing would only make a shorter curve lag behind its values. */
const LONG_CURVE = 100;
const USUAL_SMOOTHING = 0.8;

const AXES = {
  step: { title: "Step", format: figure, describe: (x: number) => `Step ${x}`, steps: WHOLE },
  epoch: {
    title: "Epoch",
    format: figure,
    describe: (x: number) => `Epoch ${x}`,
    steps: [0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, ...WHOLE],
  },
  value: {
    title: "Sample (the log has no steps)",
    format: figure,
    describe: (x: number) => `Sample ${x}`,
    steps: WHOLE,
  },
  time: {
    title: "Running time",
    format: (ms: number) => (ms ? duration(ms) : "0"),
    describe: (ms: number) => `After ${duration(ms)}`,
    steps: [1, 10, 50, 100, 200, 500, ...SECONDS.map((s) => 1000 * s)],
  },
};

export const isDrawn = ({ points }: MetricSeries) => points.length >= 3;

function Toggle({ name, value, label }: { name: string; value: string; label: string }) {
  const isOn = useParams()[name] === value;
  return (
    <button aria-pressed={isOn} onClick={() => setParams({ [name]: isOn ? null : value })}>
      {label}
    </button>
  );
}

export function CurveSettings() {
  return (
    <div className="row">
      <Choice name="x" label="Horizontal axis" unset="By step" options={{ time: "By time" }} />
      <Choice
        name="smoothing"
        label="Smoothing"
        unset="Auto smoothing"
        options={{
          "0": "No smoothing",
          "0.6": "Smoothing 0.6",
          "0.9": "Smoothing 0.9",
          "0.99": "Smoothing 0.99",
        }}
      />
      <Toggle name="scale" value="log" label="Log scale" />
      <Toggle name="outliers" value="shown" label="Outliers" />
    </div>
  );
}

function useLines(curves: Curve[], isLog: boolean) {
  const { x, smoothing } = useParams();
  return useMemo(() => {
    const unit = (["step", "epoch"] as const).find((each) =>
      curves.every(({ series }) => counts(series, each) || !series.points.length),
    );
    const measure: Measure = x === "time" ? "time" : (unit ?? "value");
    const isLong = curves.some(({ series }) => series.points.length >= LONG_CURVE);
    const weight = Number(smoothing ?? (isLong ? USUAL_SMOOTHING : 0));
    const lines = curves.map(({ series, ...look }) => {
      const curve = curveOf(series, measure, isLog);
      return { ...look, ...curve, smoothed: weight > 0 ? smooth(curve.ys, weight) : undefined };
    });
    return { measure, lines };
  }, [curves, x, smoothing, isLog]);
}

export function Curves({
  name,
  curves,
  caption,
}: {
  name: string;
  curves: Curve[];
  caption?: ReactNode;
}) {
  const { scale, outliers } = useParams();
  const isLog = scale === "log";
  const { measure, lines } = useLines(curves, isLog);
  // Where higher is better, a run far above the others is the one to look at.
  const isLoss = curves.some(({ series: { best, max } }) => best !== null && best !== max);
  const isCut = isLoss && !outliers;
  const range = useCallback((ys: number[][]) => fittingRange(ys, isLog, isCut), [isLog, isCut]);
  if (!curves.some(({ series }) => isDrawn(series)))
    return (
      <p>
        {name} {caption} <span className="mute">(too few stored values for a chart)</span>
      </p>
    );
  return (
    <figure className="curves">
      {caption && (
        <figcaption className="row spread">
          <strong>{name}</strong> {caption}
        </figcaption>
      )}
      <Plot
        key={measure}
        label={`Curve of ${name}`}
        lines={lines}
        x={AXES[measure]}
        y={{ format: figure, isLog, range }}
      />
      <p className="axis-title">
        {AXES[measure].title}
        {lines.some(({ marks }) => marks.length) && " · a dotted line marks an interruption"}
      </p>
    </figure>
  );
}
