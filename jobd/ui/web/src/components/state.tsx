// States: always a sign, a word and a colour together.

import type { ReactNode } from "react";
import { pageOf, type Kind } from "@/lib/address";
import { exact, words } from "@/lib/format";
import type { RunView, StepView } from "@/lib/schema";
import { Link } from "./link";
import { Elapsed } from "./text";

const LOOKS: [sign: string, tone: string, states: string[]][] = [
  [
    "✔",
    "good",
    [
      "succeeded",
      "succeeded_with_warnings",
      "delivered",
      "started",
      "up",
      "ok",
      "active",
      "ready",
      "allowed",
      "in_sync",
      "stable",
    ],
  ],
  [
    "✘",
    "bad",
    [
      "failed",
      "failing",
      "expired",
      "lost",
      "missed",
      "missing",
      "disabled",
      "denied",
      "unavailable",
    ],
  ],
  ["●", "live", ["running", "reducing", "starting", "draining", "yielding", "rebalancing"]],
  ["◔", "ask", ["needs_approval", "degraded", "silent"]],
  ["■", "mute", ["cancelled", "paused", "cordoned", "drained", "finished", "left", "stopped"]],
  ["▷", "mute", ["skipped"]],
  ["·", "mute", ["omitted"]],
];

export function lookOf(state: string) {
  const [sign, tone] = LOOKS.find(([, , states]) => states.includes(state)) ?? ["○", "mute"];
  return { sign, tone };
}

export function State({ state, children }: { state: string; children?: ReactNode }) {
  const { sign, tone } = lookOf(state);
  const word =
    state === "succeeded_with_warnings" ? (
      <>
        succeeded <span className="ask">with warnings</span>
      </>
    ) : (
      words(state)
    );
  return (
    <span className={`state ${tone}`}>
      <span className="sign" aria-hidden>
        {sign}
      </span>{" "}
      {children ?? word}
    </span>
  );
}

export function Running({ since, stopping }: { since: string | null; stopping?: boolean }) {
  return (
    <State state="running">
      {stopping ? "stopping" : <>running {since && <Elapsed from={since} />}</>}
    </State>
  );
}

export const runState = (run: RunView) =>
  run.state === "running" && run.gates?.length ? "needs_approval" : run.state;
export const stepState = (step: StepView) =>
  step.state === "waiting" && !step.waits_for ? "needs_approval" : step.state;

/** A step with `continue_on_failure` may fail without failing its run. */
export const failsItsRun = (step: StepView) => step.state === "failed" && !step.continued;

export function RunState({ run }: { run: RunView }) {
  const state = runState(run);
  return state === "running" ? (
    <Running since={run.started_at} stopping={run.stop_requested} />
  ) : (
    <State state={state} />
  );
}

export function StepState({ step }: { step: StepView }) {
  return step.state === "running" ? (
    <Running since={step.started_at} />
  ) : (
    <State state={stepState(step)}>
      {step.waits_for || (step.reason === "cached" ? "cached" : undefined)}
    </State>
  );
}

/** One result in a bar or a grid. A failure is taller, so that it reads without colour. */
export function Mark({ state, at, href }: { state: string; at: string; href: string }) {
  const label = `${words(state)}, ${exact(at)}`;
  return (
    <Link
      className={`mark ${lookOf(state).tone}`}
      href={href}
      title={label}
      aria-label={label}
      tabIndex={-1}
    />
  );
}

/** The latest results, given newest first and shown with the newest on the right. */
export function Results({
  kind,
  results,
}: {
  kind: Kind;
  results: { id: string; state: string; submitted_at: string }[];
}) {
  return (
    <span className="results">
      {results.toReversed().map(({ id, state, submitted_at }) => (
        <Mark key={id} state={state} at={submitted_at} href={pageOf(kind, id)} />
      ))}
    </span>
  );
}
