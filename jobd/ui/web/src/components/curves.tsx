// The curves of one metric. The chosen curve stands out, and the others are its background.

import { duration, figure, number } from "@/lib/format";
import type { MetricPoint, MetricSeries } from "@/lib/schema";

const isNumber = (value: unknown) => typeof value === "number";

const sameAttempt = (a: MetricPoint, b?: MetricPoint) =>
  a.job === b?.job && a.attempt === b.attempt;

/** A step that starts over in every epoch is useless as an axis. */
const countsSteps = ({ points }: MetricSeries) =>
  points[0]?.step !== points.at(-1)?.step &&
  points.every((point, at) => {
    const before = points[at - 1];
    return (
      point.step !== null && (!sameAttempt(point, before) || point.step >= (before?.step ?? 0))
    );
  });

const steps = ({ points }: MetricSeries) => points.map(({ step }) => step ?? 0);

/** A job may wait hours for its next attempt, so that wait counts only as a usual interval. */
function runningMs({ points }: MetricSeries) {
  const intervals = points.map((point, at) => {
    const before = points[at - 1];
    if (!before) return 0;
    return sameAttempt(point, before) ? Date.parse(point.time) - Date.parse(before.time) : null;
  });
  const known = intervals.slice(1).filter(isNumber);
  const usual = known.toSorted((a, b) => a - b)[known.length >> 1];
  if (usual === undefined)
    return points.map(({ time }) => Date.parse(time) - Date.parse(points[0]?.time ?? time));
  let sum = 0;
  return intervals.map((interval) => (sum += interval ?? usual));
}

function Figures({ last, best }: MetricSeries) {
  return (
    <span>
      <strong className={isNumber(last) ? undefined : "bad"}>{figure(last)}</strong>
      {best !== null && <span className="mute">, best {figure(best)}</span>}
    </span>
  );
}

export function Curves({ chosen, others = [] }: { chosen: MetricSeries; others?: MetricSeries[] }) {
  const drawn = [...others, chosen].filter(({ points }) => points.length > 1);
  if (drawn.every(({ points }) => points.length < 3))
    return (
      <p>
        {chosen.name} <Figures {...chosen} />{" "}
        <span className="mute">(too few stored values for a chart)</span>
      </p>
    );
  const bySteps = drawn.every(countsSteps);
  const positions = drawn.map(bySteps ? steps : runningMs);
  const right = positions.flat().reduce((a, b) => Math.max(a, b), 1);
  const bottom = Math.min(0, ...drawn.map(({ min }) => min ?? 0));
  const top = Math.max(0, ...drawn.map(({ max }) => max ?? 0));

  /** A NaN or a new attempt interrupts the line. */
  const outline = (series: MetricSeries, xs: number[] = []) =>
    series.points.map((point, at) => {
      if (!isNumber(point.value)) return "";
      const before = series.points[at - 1];
      const x = (100 * (xs[at] ?? 0)) / right;
      const y = 100 - 100 * ((point.value - bottom) / (top - bottom) || 0);
      const continues = sameAttempt(point, before) && isNumber(before?.value);
      return continues ? `L${x} ${y}` : `M${x} ${y}h0`;
    });
  return (
    <figure className="chart curves">
      <figcaption className="row spread">
        {chosen.name} <Figures {...chosen} />
      </figcaption>
      <div className="axis">
        <span>{figure(top)}</span>
        <span>{figure(bottom)}</span>
      </div>
      <svg
        role="img"
        aria-label={`Curve of ${chosen.name}`}
        viewBox="0 0 100 100"
        preserveAspectRatio="none"
      >
        {drawn.map((series, at) => (
          <path
            key={at}
            className={series === chosen ? "chosen" : "other"}
            d={outline(series, positions[at]).join("")}
          />
        ))}
      </svg>
      <div className="row spread mute">
        <span>0</span>
        <span>{bySteps ? `step ${number(right)}` : duration(right)}</span>
      </div>
    </figure>
  );
}
