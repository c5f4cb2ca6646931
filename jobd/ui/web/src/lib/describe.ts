// Hooks in a few words.

import { pairs } from "./format";
import type { HookView, TriggerView } from "./schema";

/** Return what sets a hook off. */
export function stimulus({ event }: HookView) {
  if (!event.types.length) return "changes of health";
  const filter = pairs(event.filter ?? {});
  return event.types.join(", ") + (filter && ` with ${filter}`);
}

/** Return what a hook does. */
export function effect({ starts, url }: HookView) {
  return starts ? `starts ${starts.replace("/", " ")}` : `sends to ${url ?? "a secret URL"}`;
}

/** Return the job or run that a trigger or a hook started last, as `kind/id`. */
export const lastStarted = ({ starts, last }: TriggerView | HookView) =>
  starts && last && `${starts.startsWith("pipeline/") ? "run" : "job"}/${last}`;
