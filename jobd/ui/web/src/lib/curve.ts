// Where the points of a metric go in a chart.

import type { MetricPoint, MetricSeries } from "./schema";

export type Measure = "step" | "epoch" | "value" | "time";

const sameAttempt = (a: MetricPoint, b?: MetricPoint) =>
  a.job === b?.job && a.attempt === b.attempt;

const quantile = (values: number[], part: number) =>
  values.toSorted((a, b) => a - b)[Math.floor(part * (values.length - 1))];

/** A count that starts over, or that several values share, is useless as an axis. */
export const counts = ({ points }: MetricSeries, unit: "step" | "epoch") =>
  points.every((point, at) => {
    const before = points[at - 1];
    return point[unit] != null && (!sameAttempt(point, before) || point[unit] >= before![unit]!);
  }) && new Set(points.map((point) => point[unit])).size > points.length / 2;

/** Add up the distances within attempts. A job may wait hours between two, which doesn't count. */
function summed(points: MetricPoint[], read: (point: MetricPoint) => number, gap?: number) {
  const distances = points.map((point, at) =>
    sameAttempt(point, points[at - 1]) ? read(point) - read(points[at - 1]!) : null,
  );
  const known = distances.filter((each) => each !== null);
  const usual = gap ?? quantile(known, 0.5) ?? 1;
  let sum = 0;
  return distances.map((distance, at) => (sum += at ? (distance ?? usual) : 0));
}

const POSITIONS: Record<Measure, (points: MetricPoint[]) => number[]> = {
  step: (points) => points.map(({ step }) => step ?? 0),
  epoch: (points) => points.map(({ epoch }) => epoch ?? 0),
  value: (points) => summed(points, ({ number }) => number, 1).map((n) => n + 1),
  time: (points) => summed(points, ({ time }) => Date.parse(time)),
};

/**
 * Return a curve, and the positions at which a new attempt begins. If that attempt repeats some
 * steps, its values replace the earlier ones.
 */
export function curveOf({ points }: MetricSeries, measure: Measure, isLog: boolean) {
  const [xs, ys, marks]: [number[], (number | null)[], number[]] = [[], [], []];
  POSITIONS[measure](points).forEach((x, at) => {
    const { value } = points[at]!;
    while (xs.length && xs.at(-1)! >= x) (xs.pop(), ys.pop());
    if (at && !sameAttempt(points[at]!, points[at - 1])) marks.push(x);
    xs.push(x);
    ys.push(typeof value === "number" && (!isLog || value > 0) ? value : null);
  });
  return { xs, ys, marks };
}

/** Return the exponential moving average, without its bias towards 0, as TensorBoard does. */
export function smooth(ys: (number | null)[], weight: number) {
  let [sum, total] = [0, 0];
  return ys.map((y) => {
    if (y === null) return null;
    [sum, total] = [weight * sum + y, weight * total + 1];
    return sum / total;
  });
}

/**
 * Return the range of an axis that fits some curves. With `ignoresOutliers`, it leaves out values
 * far above the level at which most curves begin or stay. Low values always remain, and so does a
 * curve that is merely slow: it falls, from less than twice that level.
 */
export function fittingRange(curves: number[][], isLog: boolean, ignoresOutliers: boolean) {
  const scaled = curves.filter((ys) => ys.length).map((ys) => (isLog ? ys.map(Math.log10) : ys));
  const all = scaled.length ? scaled.flat() : [0];
  const [low, highest] = [quantile(all, 0)!, quantile(all, 1)!];
  const levels = scaled.map((ys) => Math.max(ys[0]!, quantile(ys, 0.5)!));
  const bulk = (quantile(levels, 0.5) ?? low) - low;
  const limit = low + 3 * bulk;
  const twice = isLog ? low + bulk + Math.log10(2) : 2 * (low + bulk);
  const isSlow = (level: number, at: number) =>
    level < twice && scaled[at]!.at(-1)! < scaled[at]![0]!;
  const usual = Math.max(...levels.filter((level, at) => level <= limit || isSlow(level, at)));
  const isCut = ignoresOutliers && bulk > 0 && highest > limit;
  const high = isCut ? usual + bulk / 4 : highest;
  const margin = 0.05 * (high - low || Math.abs(high) || 1);
  const bottom = isLog || low < 0 ? low - margin : Math.max(0, low - margin);
  const unscaled = (y: number) => (isLog ? 10 ** y : y);
  return [unscaled(bottom), unscaled(high + margin)] as [number, number];
}
