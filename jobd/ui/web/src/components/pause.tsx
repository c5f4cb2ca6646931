// Pause or resume a schedule or a trigger.

import { verb } from "@/lib/command";
import { sentence } from "@/lib/format";
import type { TriggerView } from "@/lib/schema";
import { Action } from "./action";

interface Props {
  noun: "schedule" | "trigger";
  name: string;
  paused?: boolean;
  /** What a pause does. */
  note?: string;
  main?: boolean;
}

export function Pause({ noun, name, paused, note, main }: Props) {
  const toggle = paused ? "resume" : "pause";
  return (
    <Action
      label={sentence(toggle)}
      title={`${sentence(toggle)} ${noun} ${name}`}
      note={paused ? undefined : note}
      main={main}
      scopes={["write"]}
      command={() => verb(noun, toggle, name)}
    />
  );
}

export function effectOfPause({ manual, webhook }: TriggerView) {
  if (manual) return "Nobody can run this job until you resume it.";
  if (webhook) return "Requests get the status 503 until you resume the trigger.";
  return "Events are skipped and counted until you resume the trigger. They won't run later.";
}
