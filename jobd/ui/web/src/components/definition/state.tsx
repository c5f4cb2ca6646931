// Whether a definition is active, and how its work has gone.

import { useNodeWait } from "@/lib/attention";
import { workOf } from "@/lib/definitions";
import { count, number } from "@/lib/format";
import type { DefinitionView, ScheduleView, TriggerView } from "@/lib/schema";
import { ServerState } from "../server";
import { lookOf, Results, State } from "../state";
import { isStopped, useDeadLetters } from "../topic/consumer";

const STANDSTILLS: Record<string, string> = {
  stuck: "stuck",
  overdue: "overdue",
  incomplete: "incomplete",
  disabled: "disabled",
  clock: "clock set back",
};

/** Return "8 of 10 runs missed". The node doesn't count very long series of missed runs. */
function misses({ fires, missed, skipped }: ScheduleView) {
  const how = skipped ? (missed ? "missed or skipped" : "skipped") : "missed";
  const total = missed + skipped;
  return total ? `${number(total)} of ${count(total + fires, "run")} ${how}` : "many runs missed";
}

function troubleOf(trigger: TriggerView, deadLetters?: number) {
  const { stream, waits, refused_at, last_at, health } = trigger;
  const unprocessed = health?.state === "unprocessed" && health.problem;
  if (stream && isStopped(stream)) return "partitions paused";
  if (stream?.waits) return "not reading";
  if (waits) return "events may wait";
  if (deadLetters) return count(deadLetters, "dead letter");
  if (unprocessed) return unprocessed;
  const lastWasRejected = refused_at && refused_at > (last_at ?? "");
  return lastWasRejected ? "last input rejected" : undefined;
}

type Props = Partial<
  Pick<DefinitionView, "kind" | "name" | "schedule" | "trigger" | "health" | "results">
>;

function activityOf({ schedule, trigger }: Props) {
  if (trigger?.paused || schedule?.state === "paused") return "paused";
  return schedule && !trigger ? schedule.state : "active";
}

function failureOf({ health, results, schedule }: Props) {
  const last = results?.[0]?.state ?? schedule?.last?.result;
  const isFailure = (state?: string | null) => state === "failed" || state === "expired";
  if (isFailure(last)) return "last run failed";
  if (!isFailure(health?.state)) return undefined;
  // A success with another input doesn't repair a failure.
  return last && lookOf(last).tone === "good" ? "an earlier run failed" : "last run failed";
}

export function DefinitionState(definition: Props) {
  const { schedule, trigger, health } = definition;
  const deadLetters = useDeadLetters(trigger?.stream);
  const wait = useNodeWait(definition.kind, definition.name);
  if (trigger?.serve) return <ServerState {...trigger.serve} />;
  const activity = activityOf(definition);
  const failure = failureOf(definition);
  const trouble = trigger && !trigger.paused && troubleOf(trigger, deadLetters);
  const missed = schedule?.last_missed_at && misses(schedule);
  const facts = [
    activity,
    failure,
    STANDSTILLS[health?.state ?? ""],
    wait && "waiting for its node",
    trouble,
    missed,
  ];
  const text = facts.filter(Boolean).join(", ");
  if (failure) return <State state="failed">{text}</State>;
  const isUnhealthy = health ? health.state !== "healthy" : missed;
  return <State state={isUnhealthy || trouble || wait ? "degraded" : activity}>{text}</State>;
}

export function LatestResults(definition: DefinitionView) {
  const work = workOf(definition);
  const results = definition.results.map((result) => ({ ...result, submitted_at: result.at }));
  return work && <Results kind={work} results={results} />;
}
