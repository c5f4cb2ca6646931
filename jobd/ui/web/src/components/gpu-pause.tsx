import { json, url } from "@/lib/api";
import { option } from "@/lib/command";
import { sentence } from "@/lib/format";
import type { GpuView } from "@/lib/schema";
import { Action } from "./action";
import { State } from "./state";
import { Time } from "./text";

/** A pause applies to all GPUs of a node. */
export function PauseOrResume({ node, node_name, paused }: GpuView) {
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
      note="Jobs that use these GPUs get time to save a checkpoint, and are then stopped. Those that allow a restart start again when a GPU is available. The others end as interrupted."
      scopes={["write"]}
      fields={{
        duration: { label: "Duration", placeholder: "Until you resume, or a duration such as 3h" },
      }}
      command={({ duration }) => ({
        ...command(...option("for", duration)),
        ...json({ duration: duration || undefined }),
      })}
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
