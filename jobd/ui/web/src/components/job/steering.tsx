// The actions that change an unfinished job.

import type { ReactNode } from "react";
import { json } from "@/lib/api";
import { option, verb } from "@/lib/command";
import { displayName } from "@/lib/format";
import type { JobView } from "@/lib/schema";
import { Action } from "../action";
import { More } from "../more";

/** The tasks of a fan-out can be in the queue while their job is running. */
function mayBeQueued({ state, reason, tasks, held }: JobView) {
  if (held || state === "scheduled") return false;
  return state === "running" ? tasks > 1 : state === "pending" || reason !== "suspended";
}

function RunNext({ id, ...job }: JobView) {
  return (
    <Action
      label="Run next"
      title={`Run ${displayName(job)} next`}
      note="This moves the job to the front of the queue, and interrupts no running job. To undo the move, update the job's priority."
      scopes={["run"]}
      command={() => verb("job", "next", id)}
    />
  );
}

function Hold({ id, state, ...job }: JobView) {
  const note =
    state === "running"
      ? "You can hold a running job only if it has a checkpoint. The job gets time to save, and is then stopped until you release it."
      : "The job keeps its place in the queue, but doesn't start until you release it.";
  return (
    <Action
      label="Hold"
      title={`Hold ${displayName(job)}`}
      note={note}
      scopes={["run"]}
      command={() => verb("job", "hold", id)}
    />
  );
}

function Release({ id, main, ...job }: JobView & { main: boolean }) {
  return (
    <Action
      label="Release"
      main={main}
      title={`Release ${displayName(job)}`}
      note="The job returns to its place in the queue."
      scopes={["run"]}
      command={() => verb("job", "release", id)}
    />
  );
}

/** The fields start empty, because even an unchanged priority would undo "Run next". */
function Update(job: JobView) {
  return (
    <Action
      label="Update"
      title={`Update ${displayName(job)}`}
      note="Leave a field empty to keep its value."
      scopes={["run"]}
      fields={{
        priority: {
          label: "Priority",
          type: "number",
          help: `From 0 to 100, and currently ${job.priority}. Priorities from 90 up are urgent.`,
        },
        timeout: {
          label: "Timeout",
          help: "A duration such as 20h, counted from the start of the attempt.",
        },
      }}
      command={({ priority, timeout }) => {
        const options = [...option("priority", priority), ...option("timeout", timeout)];
        if (!options.length) return [];
        return {
          ...verb("job", "update", job.id, ...options),
          ...json({
            priority: priority ? Number(priority) : undefined,
            timeout: timeout || undefined,
          }),
        };
      }}
    />
  );
}

/**
 * One action, and a menu with the others and the children. The one action is "Release" for a held
 * job, and otherwise the page's `main` button or "Run next".
 */
export function Steering({
  job,
  main,
  children,
}: {
  job: JobView;
  main?: ReactNode;
  children?: ReactNode;
}) {
  const isSteered = !job.cancel_requested;
  const release = isSteered && job.held && <Release {...job} main={Boolean(main)} />;
  const next = isSteered && mayBeQueued(job) && <RunNext {...job} />;
  return (
    <>
      {release || main || next}
      <More>
        {release ? main : main && next}
        {isSteered && !job.held && <Hold {...job} />}
        {isSteered && <Update {...job} />}
        {children}
        <Action
          label="Cancel"
          destructive
          title={`Cancel job ${displayName(job)}`}
          scopes={["run"]}
          command={() => verb("job", "cancel", job.id)}
        />
      </More>
    </>
  );
}
