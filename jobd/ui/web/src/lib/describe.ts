// Definitions in a few words.

import { duration, exact, pairs } from "./format";
import type { HookView, ScheduleView, TriggerView } from "./schema";

export function rhythm({ cron, every_ms, at, timezone }: ScheduleView) {
  if (cron.length) return `${cron.join(", ")} (${timezone})`;
  return at ? `once, at ${exact(at)}` : `every ${duration(every_ms)}`;
}

/** Return what sets a trigger or a hook off. */
export function stimulus({
  event,
  webhook,
  stream,
  serve,
  manual,
}: Partial<Pick<TriggerView, "event" | "webhook" | "stream" | "serve" | "manual">>) {
  if (manual) return "manual starts";
  if (serve) return "requests";
  if (stream) return `records in ${stream.topic}`;
  if (event?.types.length === 0) return "changes of health";
  const filter = pairs((event ?? webhook)?.filter ?? {});
  return (
    (event ? event.types.join(", ") : `webhook ${webhook?.path}`) + (filter && ` with ${filter}`)
  );
}

/** Return what a trigger or a hook does. */
export function effect(row: TriggerView | HookView) {
  if (row.starts) return `starts ${row.starts.replace("/", " ")}`;
  return "emits" in row ? `emits ${row.emits}` : `sends to ${row.url ?? "a secret URL"}`;
}

/** Return the job or run that a trigger or a hook started last, as `kind/id`. */
export const lastStarted = ({ starts, last }: TriggerView | HookView) =>
  starts && last && `${starts.startsWith("pipeline/") ? "run" : "job"}/${last}`;
