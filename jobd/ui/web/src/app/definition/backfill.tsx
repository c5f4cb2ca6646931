// Start a schedule's runs for a past period, follow them, and cancel them.

import { Action } from "@/components/action";
import { json } from "@/lib/api";
import { verb } from "@/lib/command";
import { count, exact, number, typedTime, zoneName } from "@/lib/format";
import { useApi } from "@/lib/queries";
import type { Backfilled, BackfillView } from "@/lib/schema";

const HELD = "It waits until you resume the schedule.";
/** The most times that the node previews. */
const PREVIEWED = 100;

function RunsBetween({ name, from, to }: { name: string; from: Date; to: Date }) {
  const after = new Date(from.getTime() - 1).toISOString();
  const times = useApi("/schedules/{name}/preview", { name, after, count: PREVIEWED }).data?.items;
  if (!times) return null;
  const endMs = Math.min(to.getTime(), Date.now());
  const runs = times.filter(({ nominal }) => Date.parse(nominal) <= endMs).length;
  if (runs === PREVIEWED) return <p className="ask">This period has at least {runs} runs.</p>;
  // The preview ends at `max_fires`, but a backfill doesn't.
  if (runs === times.length) return null;
  return <p>This period has {count(runs, "run")}.</p>;
}

export function Backfill({ name }: { name: string }) {
  return (
    <Action
      label="Backfill"
      title={`Backfill ${name}`}
      note={`This starts a run for each scheduled time in a past period. Enter the period in the time zone ${zoneName()}.`}
      scopes={["run"]}
      fields={{
        start: { label: "From", type: "datetime-local" },
        end: { label: "Until", type: "datetime-local" },
        pace: {
          label: "Start the runs",
          options: { "": "One after the other", "--at-once": "All at once" },
        },
      }}
      command={({ start, end, pace }) => {
        if (!start || !end) return [];
        const [from, to] = [typedTime(start).toISOString(), typedTime(end).toISOString()];
        const flags = ["--from", from, "--to", to, ...(pace ? [pace] : [])];
        return {
          ...verb("schedule", "backfill", name, ...flags),
          ...json({ from, to, at_once: Boolean(pace) }),
        };
      }}
      preview={({ start, end }) => (
        <RunsBetween name={name} from={typedTime(start)} to={typedTime(end)} />
      )}
      report={({ runs, paused }: Backfilled) => (
        <p>
          The backfill will start {count(runs ?? 0, "run")}. {paused && HELD}
        </p>
      )}
    />
  );
}

export function ActiveBackfill({ backfill, paused }: { backfill: BackfillView; paused: boolean }) {
  const { id, first, last, fires, remaining } = backfill;
  return (
    <div className="notice row spread">
      <p>
        A backfill from {exact(first)} to {exact(last)} has started {number(fires)} of{" "}
        {count(fires + (remaining ?? 0), "run")}. {paused && HELD}
      </p>
      <Action
        label="Cancel"
        destructive
        title="Cancel this backfill"
        note="Its active runs are cancelled, and its remaining runs won't start. The schedule's regular runs are not affected."
        scopes={["run"]}
        command={() => ({ ...verb("backfill", "cancel", id), jobctl: ["cancel", id] })}
      />
    </div>
  );
}
