// The steps of a pipeline or a run, and what each needs.

import dagre from "@dagrejs/dagre";
import { useMemo, type ReactNode } from "react";
import { parseJson } from "@/lib/json";
import type { StepView } from "@/lib/schema";
import { Cut } from "../text";
import { Viewport, type Point } from "./viewport";

type Step = Pick<StepView, "name" | "needs" | "is_final">;

const BOX = { width: 144, height: 48 };
const MARGIN = 2;
/** A graph of this many steps needs no zoom. */
const FEW_STEPS = 5;

/** Return each step with those before it. Final steps come after all others. */
function dependencies(steps: Step[]): [string, string[]][] {
  const main = steps.filter((step) => !step.is_final);
  const needed = new Set(main.flatMap((step) => step.needs));
  const ends = main.map((step) => step.name).filter((name) => !needed.has(name));
  return steps.map(({ name, needs, is_final }) => [name, is_final ? [...needs, ...ends] : needs]);
}

function layOut(steps: [string, string[]][], down: boolean) {
  const graph = new dagre.graphlib.Graph();
  graph.setGraph({ rankdir: down ? "TB" : "LR", nodesep: 16, ranksep: 32 });
  // By number: the library keeps nodes in plain objects, where some names are taken.
  const ids = new Map(steps.map(([name], index) => [name, String(index)]));
  ids.forEach((id) => graph.setNode(id, { ...BOX }));
  steps.forEach(([, needs], index) =>
    needs
      .flatMap((need) => ids.get(need) ?? [])
      .forEach((id) => graph.setEdge(id, String(index), {})),
  );
  dagre.layout(graph);

  const port = ({ x, y }: Point, side: number) =>
    down ? { x, y: y + (side * BOX.height) / 2 } : { x: x + (side * BOX.width) / 2, y };
  const curve = (a: Point, b: Point) => {
    const [x, y] = [(a.x + b.x) / 2, (a.y + b.y) / 2];
    return `M${a.x},${a.y}C${down ? [a.x, y, b.x, y] : [x, a.y, x, b.y]},${b.x},${b.y}`;
  };
  const routes = graph.edges().map((edge) => {
    // Every other point of a long edge is its way past a rank of boxes.
    const passes = (graph.edge(edge).points as Point[])
      .slice(1, -1)
      .filter((_, index) => index % 2);
    return [graph.node(edge.v), ...passes, graph.node(edge.w)].flatMap((at) => [
      port(at, -1),
      port(at, 1),
    ]);
  });
  const path = routes
    .flatMap((route) => route.map((point, index) => curve(route[index - 1] ?? point, point)))
    .join("");

  // The size that the library reports leaves out edges that go around the boxes.
  const extent = (axis: keyof Point, size = 0) => {
    const values = new Set(routes.flat().map((point) => point[axis]));
    const start = Math.min(0, ...values) - MARGIN;
    return [start, Math.max(size, ...values) + MARGIN - start] as const;
  };
  const [left, width] = extent("x", graph.graph().width);
  const [top, height] = extent("y", graph.graph().height);
  const boxes = [...ids.values()].map((id) => ({
    ...BOX,
    left: graph.node(id).x - BOX.width / 2 - left,
    top: graph.node(id).y - BOX.height / 2 - top,
  }));
  return { width, height, viewBox: `${left} ${top} ${width} ${height}`, boxes, path };
}

/** Lay the steps out from left to right, unless they overflow the room and are narrower downwards. */
function fit(steps: [string, string[]][], room: number) {
  const across = layOut(steps, false);
  const widthDown = (across.height / BOX.height) * BOX.width;
  return across.width > room && widthDown < across.width ? layOut(steps, true) : across;
}

interface Props<S> {
  steps: S[];
  caption: (step: S) => ReactNode;
  down?: boolean;
  /** The width that the graph should try to stay within, in pixels. */
  room?: number;
  chosen?: S;
  onChoose?: (step: S) => void;
  /** The chosen step is brought into view whenever this changes. */
  focusKey?: string;
  /** Shown beside the zoom buttons. */
  controls?: ReactNode;
}

export function Graph<S extends Step>({
  steps,
  caption,
  down = false,
  room = Infinity,
  chosen,
  onChoose,
  focusKey,
  controls,
}: Props<S>) {
  // A step that only changes its state needs no new layout.
  const shape = JSON.stringify(dependencies(steps));
  const { boxes, path, ...canvas } = useMemo(
    () => (down ? layOut(parseJson(shape), true) : fit(parseJson(shape), room)),
    [shape, down, room],
  );
  const Box = onChoose ? "button" : "div";
  const box = chosen && boxes[steps.indexOf(chosen)];
  return (
    <Viewport
      width={canvas.width}
      height={canvas.height}
      focus={box && { x: box.left + box.width / 2, y: box.top + box.height / 2 }}
      focusKey={focusKey}
      hasControls={steps.length > FEW_STEPS}
      controls={controls}
    >
      <svg {...canvas} aria-hidden>
        <path d={path} />
      </svg>
      {steps.map((step, index) => (
        <Box
          key={step.name}
          className={step.is_final ? "step final" : "step"}
          style={boxes[index]}
          aria-pressed={onChoose && step === chosen}
          onClick={() => onChoose?.(step)}
        >
          <Cut text={step.name} />
          {caption(step)}
        </Box>
      ))}
    </Viewport>
  );
}
