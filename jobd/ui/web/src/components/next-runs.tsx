// The cron expressions of an unsaved schedule in words, and their next times.

import cronstrue from "cronstrue";
import type { CronPreview } from "@/lib/schema";
import { Time } from "./text";

function inWords(cron: string) {
  try {
    return cronstrue.toString(cron, { use24HourTimeFormat: true, verbose: true });
  } catch {
    return cron;
  }
}

export function NextRuns({ expressions, timezone, upcoming }: CronPreview) {
  return (
    <section className="notice" aria-label="Next runs">
      <h2>
        {expressions.map(inWords).join("; ")} ({timezone})
      </h2>
      {!upcoming.length && <p>This schedule would never run.</p>}
      {upcoming.map(({ nominal, local, note }) => (
        <p key={nominal}>
          {local.slice(0, 19).replace("T", " ")}{" "}
          <span className="mute">
            · <Time at={nominal} /> {note && `· ${note}`}
          </span>
        </p>
      ))}
    </section>
  );
}
