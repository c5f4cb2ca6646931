// Lines on a canvas, drawn by uPlot, with their values under the pointer or the finger.

import { useEffect, useMemo, useRef, useState, type RefObject, type TouchEvent } from "react";
import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { useIsDark } from "@/lib/media";
import { Swatch, type Pen } from "./pen";

export type Span = [number, number];

export interface Line {
  label: string;
  pen: Pen;
  /** In ascending order. */
  xs: number[];
  /** A null interrupts the line. */
  ys: (number | null)[];
  /** If given, it is drawn over the faint `ys`. */
  smoothed?: (number | null)[];
  /** The positions of dashed vertical lines. */
  marks?: number[];
}

export interface Axis {
  format: (value: number) => string;
  /** The distances that ticks may have. */
  steps?: number[];
}

interface Props {
  label: string;
  lines: Line[];
  x: Axis & { describe: (value: number) => string };
  y: Axis & { isLog?: boolean; range: (visible: number[][]) => Span };
  /** Whether each value is an amount that has held since the value before. */
  isArea?: boolean;
}

const TIP_ROWS = 10;
const FAINT = 0.25;
const FEW_POINTS = 30;
const TICK_GAP = 8;
/** Room for half of a label at either end of the horizontal axis. */
const OVERHANG = 28;

/** A canvas can't resolve CSS variables. */
function colorOf(element: HTMLElement, token: string) {
  element.style.color = `var(--${token})`;
  return getComputedStyle(element).color;
}

/** A logarithmic axis within one power of ten would otherwise have no ticks. */
function logTicks(_: uPlot, __: number, min: number, max: number) {
  const decades = Math.log10(max / min);
  if (decades < 1) {
    const unit = 10 ** Math.floor(Math.log10((max - min) / 5));
    const step = unit * ([1, 2, 5].find((n) => (max - min) / (n * unit) <= 6) ?? 10);
    const first = Math.ceil(min / step);
    return Array.from({ length: max / step - first + 1 }, (_, n) => (first + n) * step);
  }
  const ticks = [];
  for (let power = Math.floor(Math.log10(min)); 10 ** power <= max; power += Math.ceil(decades / 6))
    ticks.push(...(decades < 2.5 ? [1, 2, 5] : [1]).map((n) => n * 10 ** power));
  return ticks.filter((tick) => min <= tick && tick <= max);
}

function axesOf(element: HTMLElement, latest: () => Props): uPlot.Axis[] {
  const { fontSize, fontFamily } = getComputedStyle(element);
  const axis = (name: "x" | "y"): uPlot.Axis => ({
    font: `${fontSize} ${fontFamily}`,
    stroke: colorOf(element, "mute"),
    grid: { stroke: colorOf(element, "line"), width: 1 },
    ticks: { show: false },
    values: (_, ticks) => ticks.map((tick) => latest()[name].format(tick)),
    ...(latest()[name].steps && { incrs: latest()[name].steps }),
  });
  const widest = (plot: uPlot, labels: string[] | null) => {
    // uPlot remembers the font that it has set for the device's pixels, and doesn't set it again.
    plot.ctx.save();
    plot.ctx.font = `${fontSize} ${fontFamily}`;
    const widths = (labels ?? []).map((label) => plot.ctx.measureText(label).width);
    plot.ctx.restore();
    return Math.max(0, ...widths);
  };
  return [
    { ...axis("x"), size: 24, space: 72 },
    {
      ...axis("y"),
      space: 28,
      size: (plot, labels) => Math.max(OVERHANG, Math.ceil(widest(plot, labels)) + TICK_GAP),
      ...(latest().y.isLog && { splits: logTicks, filter: (_: uPlot, ticks: number[]) => ticks }),
    },
  ];
}

function seriesOf(element: HTMLElement, { lines, isArea }: Props): uPlot.Series[] {
  return lines.flatMap(({ pen, smoothed, xs }): uPlot.Series[] => {
    const stroke = colorOf(element, pen.color);
    const faint = (alpha: number) => stroke.replace("rgb(", "rgba(").replace(")", `, ${alpha})`);
    const points = { show: !isArea && xs.length < FEW_POINTS, size: 5, fill: stroke };
    const line = { stroke, width: 1.5, dash: pen.dash?.map((n) => n * uPlot.pxRatio), points };
    if (isArea)
      return [{ ...line, fill: faint(0.12), paths: uPlot.paths.stepped?.({ align: -1 }) }];
    return smoothed ? [{ stroke: faint(FAINT), width: 1, points: { show: false } }, line] : [line];
  });
}

function drawMarks(plot: uPlot, colors: string[], lines: Line[]) {
  const { ctx, bbox } = plot;
  ctx.save();
  ctx.lineWidth = uPlot.pxRatio;
  ctx.setLineDash([2 * uPlot.pxRatio, 3 * uPlot.pxRatio]);
  lines.forEach(({ marks = [] }, at) => {
    ctx.strokeStyle = colors[at] ?? "";
    ctx.beginPath();
    for (const left of marks.map((mark) => plot.valToPos(mark, "x", true))) {
      if (left < bbox.left || left > bbox.left + bbox.width) continue;
      ctx.moveTo(left, bbox.top);
      ctx.lineTo(left, bbox.top + bbox.height);
    }
    ctx.stroke();
  });
  ctx.restore();
}

const visible = ({ xs, ys }: Line, [min, max]: Span = [-Infinity, Infinity]) =>
  ys.filter((y, at): y is number => y !== null && min <= xs[at]! && xs[at]! <= max);

/** Return a line's value that is nearest to a position, unless the line doesn't reach it. */
function valueAt(line: Line, x: number) {
  const { xs, ys } = line;
  const after = xs.findIndex((each) => each >= x);
  if (after < 0 || x < xs[0]!) return [];
  const at = after && x - xs[after - 1]! < xs[after]! - x ? after - 1 : after;
  const value = ys[at];
  return value == null ? [] : [{ line, value, smoothed: line.smoothed?.[at] }];
}

type Pointed = { x: number; y: number; isLeft: boolean };

function Tip({ lines, x, y, at }: Props & { at: Pointed }) {
  const nearest = lines
    .flatMap((line) => valueAt(line, at.x))
    .sort((a, b) => Math.abs(a.value - at.y) - Math.abs(b.value - at.y))
    .slice(0, TIP_ROWS);
  return (
    <div role="tooltip" className={at.isLeft ? "tip right" : "tip"}>
      <p className="mute">{x.describe(at.x)}</p>
      {nearest
        .toSorted((a, b) => b.value - a.value)
        .map(({ line, value, smoothed }) => (
          <p key={lines.indexOf(line)} aria-current={line === nearest[0]?.line}>
            <Swatch {...line.pen} />
            <span className="start">{line.label}</span>
            <span>{y.format(value)}</span>
            {smoothed != null && <span className="mute">smoothed {y.format(smoothed)}</span>}
          </p>
        ))}
    </div>
  );
}

/** uPlot knows only the mouse. One finger moves the cursor, and two fingers zoom. */
function useTouch(drawn: RefObject<uPlot | undefined>, setZoom: (span?: Span) => void) {
  const pinched = useRef<number[]>([]);
  return ({ touches, type }: TouchEvent) => {
    const plot = drawn.current;
    if (!plot || !touches[0]) return;
    const { left, top, width } = plot.over.getBoundingClientRect();
    const [a = 0, b] = Array.from(touches, ({ clientX }) => clientX - left);
    if (b === undefined) return plot.setCursor({ left: a, top: touches[0].clientY - top });
    if (type === "touchstart") pinched.current = [a, b].map((at) => plot.posToVal(at, "x"));
    const [first = 0, second = 0] = pinched.current;
    const perPixel = (second - first) / (b - a);
    if (!(perPixel > 0 && isFinite(perPixel))) return;
    const xs = plot.data[0];
    const [least = 0, most = 0] = [xs[0], xs[xs.length - 1]];
    const span = width * perPixel;
    const from = Math.max(least, Math.min(most - span, first - a * perPixel));
    setZoom(span < most - least ? [from, from + span] : undefined);
  };
}

function optionsOf(
  element: HTMLElement,
  latest: () => Props & { zoom?: Span },
  setPointed: (at?: Pointed) => void,
  setZoom: (span: Span) => void,
): uPlot.Options {
  const colors = latest().lines.map(({ pen }) => colorOf(element, pen.color));
  function point(plot: uPlot) {
    const { idx, left = -1, top = 0 } = plot.cursor;
    const x = plot.data[0][idx ?? -1];
    const isLeft = left < plot.over.clientWidth / 2;
    setPointed(x === undefined ? x : { x, y: plot.posToVal(top, "y"), isLeft });
  }
  function zoom(plot: uPlot) {
    const { left, width } = plot.select;
    if (width > TICK_GAP) setZoom([plot.posToVal(left, "x"), plot.posToVal(left + width, "x")]);
    plot.setSelect({ left: 0, top: 0, width: 0, height: 0 }, false);
  }
  const range = () => latest().y.range(latest().lines.map((line) => visible(line, latest().zoom)));
  return {
    width: element.clientWidth,
    height: element.clientHeight,
    padding: [TICK_GAP, OVERHANG, 0, 0],
    legend: { show: false },
    cursor: {
      y: false,
      points: { show: false },
      drag: { setScale: false },
      bind: { dblclick: () => null },
    },
    scales: { x: { time: false }, y: { distr: latest().y.isLog ? 3 : 1, range } },
    axes: axesOf(element, latest),
    series: [{}, ...seriesOf(element, latest())],
    hooks: {
      draw: [(plot) => drawMarks(plot, colors, latest().lines)],
      setCursor: [point],
      setSelect: [zoom],
    },
  };
}

export default function Plot(props: Props) {
  const { label, lines, x, y } = props;
  const box = useRef<HTMLDivElement>(null);
  const drawn = useRef<uPlot>(undefined);
  const [pointed, setPointed] = useState<Pointed>();
  const [zoom, setZoom] = useState<Span>();
  const latest = useRef({ ...props, zoom });
  const touch = useTouch(drawn, setZoom);
  const data = useMemo(
    () =>
      uPlot.join(lines.map(({ xs, ys, smoothed }) => (smoothed ? [xs, ys, smoothed] : [xs, ys]))),
    [lines],
  );
  // New values keep the plot, and thus the cursor and a selection. Any other change replaces it.
  const looks = lines.map(({ pen, smoothed, xs }) => [pen, !smoothed, xs.length < FEW_POINTS]);
  const shape = JSON.stringify([looks, x.steps, y.isLog, useIsDark()]);

  useEffect(() => {
    latest.current = { ...props, zoom };
  });
  useEffect(() => {
    const element = box.current!;
    const options = optionsOf(element, () => latest.current, setPointed, setZoom);
    const made = (drawn.current = new uPlot(options, undefined, element));
    const observer = new ResizeObserver(() => {
      const { clientWidth: width, clientHeight: height } = element;
      if (width !== made.width || height !== made.height) made.setSize({ width, height });
    });
    observer.observe(element);
    return () => {
      observer.disconnect();
      made.destroy();
    };
  }, [shape]);
  useEffect(() => {
    drawn.current?.setData(data);
    if (zoom) drawn.current?.setScale("x", { min: zoom[0], max: zoom[1] });
  }, [shape, data, zoom, y.range]);

  return (
    <div className="plot" onDoubleClick={() => setZoom(undefined)}>
      <div
        ref={box}
        role="img"
        aria-label={label}
        onTouchStart={touch}
        onTouchMove={touch}
        // A tap would be followed by mouse events, the last of which hides the values.
        onTouchEnd={(event) => event.cancelable && event.preventDefault()}
      />
      {pointed && <Tip {...props} at={pointed} />}
      {zoom && <button onClick={() => setZoom(undefined)}>Reset zoom</button>}
    </div>
  );
}
