// Pause or resume everything that starts a definition.

import { verb } from "@/lib/command";
import { sentence } from "@/lib/format";
import type { ScheduleView, TriggerView } from "@/lib/schema";
import { Action } from "../action";
import { isStopped } from "../topic/consumer";

interface Starters {
  schedule?: ScheduleView | null;
  trigger?: TriggerView | null;
}

function effectOnTrigger({ manual, webhook, stream, serve }: TriggerView) {
  if (manual) return "Nobody can run this job until you resume it.";
  if (webhook) return "Requests get the status 503 until you resume it.";
  if (stream) return "It starts no new jobs until you resume it. Running jobs continue.";
  if (serve)
    return "It rejects new requests until you resume it. Its job stops once it isn't busy.";
  return "Events are skipped and counted until you resume it. They won't run later.";
}

export function effectOfPause({ schedule, trigger }: Starters) {
  const effects = [
    schedule && "No scheduled runs start until you resume it.",
    trigger && effectOnTrigger(trigger),
  ];
  return effects.filter(Boolean).join(" ");
}

/** Return whether anything is paused, even a single partition of a topic. */
export function canResume({ schedule, trigger }: Starters) {
  if (trigger?.stream) return isStopped(trigger.stream);
  return schedule?.state === "paused" || Boolean(trigger?.paused);
}

export function Pause({ name, main, ...starters }: Starters & { name: string; main?: boolean }) {
  const nouns: string[] = [];
  if (starters.schedule && starters.schedule.state !== "finished") nouns.push("schedule");
  if (starters.trigger) nouns.push("trigger");
  if (!nouns.length) return null;
  const toggle = canResume(starters) ? "resume" : "pause";
  return (
    <Action
      label={sentence(toggle)}
      title={`${sentence(toggle)} ${name}`}
      note={toggle === "pause" ? effectOfPause(starters) : undefined}
      main={main}
      scopes={["write"]}
      command={() => nouns.map((noun) => ({ ...verb(noun, toggle, name), jobctl: [toggle, name] }))}
    />
  );
}
