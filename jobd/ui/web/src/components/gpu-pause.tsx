import { json, url } from "@/lib/api";
import { option } from "@/lib/command";
import { displayName, sentence } from "@/lib/format";
import { useApi } from "@/lib/queries";
import type { GpuView } from "@/lib/schema";
import { Action } from "./action";
import type { Field } from "./fields";
import { State } from "./state";
import { Time } from "./text";

const DURATION = {
  label: "Duration",
  help: "Such as 3h, counted from now. Leave it empty to pause until you resume.",
};
const RUNNING = {
  label: "Running jobs",
  help: "In both cases, no new job gets these GPUs.",
  options: {
    wait: "Wait for these jobs, then stop the others",
    stop: "Stop all jobs now",
  },
};

/** A pause applies to all GPUs of a node. */
export function PauseOrResume({ node, node_name, paused }: GpuView) {
  const cards = useApi("/gpus").data?.items.filter((gpu) => gpu.node === node) ?? [];
  const holders = cards.flatMap(({ jobs }) => jobs).filter(({ restarts }) => restarts === false);
  const atStake = [...new Set(holders.map(displayName))].join(", ");
  const action = paused ? "resume" : "pause";
  const command = (...options: string[]) => ({
    method: "POST" as const,
    path: url(`/nodes/{node}/gpus/${action}`, { node }),
    jobctl: ["gpu", action, node_name, ...options],
  });
  const label = sentence(action);
  const title = `${label} the GPUs of ${node_name}`;
  if (paused)
    return <Action label={label} title={title} scopes={["write"]} command={() => command()} />;
  return (
    <Action
      label={label}
      title={title}
      note="A job that is stopped gets time to save a checkpoint. If it allows a restart, it starts again when a GPU is available."
      context={
        atStake && (
          <p className="ask">
            Stopping would end these jobs, because they don't allow a second start: {atStake}.
          </p>
        )
      }
      scopes={["write"]}
      fields={{ ...(atStake && { running: RUNNING }), duration: DURATION } as Record<string, Field>}
      command={({ running, duration }) => {
        const pause = command(...option("for", duration));
        const body = { duration: duration || undefined };
        if (running !== "wait") return { ...pause, ...json(body) };
        // jobctl has no flag for this answer.
        const jobctl = ["api", "POST", pause.path, "--data", "@-"];
        return { ...pause, ...json({ ...body, let_finish: true }), jobctl };
      }}
    />
  );
}

export const PausedState = ({ paused_until }: GpuView) => (
  <State state="paused">
    paused
    {paused_until ? (
      <>
        , resumes <Time at={paused_until} />
      </>
    ) : (
      " until you resume"
    )}
  </State>
);
