import { json } from "@/lib/api";
import { option, verb } from "@/lib/command";
import { sentence } from "@/lib/format";
import type { NodeView } from "@/lib/schema";
import { Action } from "./action";

export function NodeActions({ node, main }: { node: NodeView; main?: boolean }) {
  const { id, name, state, cordoned, drain } = node;
  if (state === "left") return null;
  const toggle = cordoned || drain ? "uncordon" : "cordon";
  return (
    <>
      <Action
        label={sentence(toggle)}
        main={main}
        title={`${sentence(toggle)} ${name}`}
        note="A cordoned node does not start new attempts. Its running attempts continue."
        scopes={["write"]}
        command={() => verb("node", toggle, id)}
      />
      <Action
        label="Drain"
        title={`Drain ${name}`}
        scopes={["write"]}
        fields={{
          mode: {
            label: "Running attempts",
            options: {
              finish: "Let them finish",
              requeue: "Stop them and restart them on other nodes",
            },
          },
          deadline: {
            label: "Interrupt attempts that are still running after",
            placeholder: "A duration such as 10m",
          },
        }}
        command={({ mode, deadline }) => ({
          ...verb("node", "drain", id, "--mode", mode, ...option("deadline", deadline)),
          ...json({ mode, deadline: deadline || null }),
        })}
      />
    </>
  );
}
