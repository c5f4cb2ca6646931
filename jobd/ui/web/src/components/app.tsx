// How a deployed app stands.

import { count } from "@/lib/format";
import { useApi } from "@/lib/queries";
import type { AppStatus, AppView } from "@/lib/schema";
import { State } from "./state";

export const useAppStatus = (name: string, only?: string) =>
  useApi("/apps/{name}/status", { name, function: only });

export const total = (status: AppStatus | undefined, field: "waiting" | "running" | "failed") =>
  status?.functions.reduce((sum, each) => sum + (each[field] ?? 0), 0) ?? 0;

/** The calls that need attention, even if the app's latest call has succeeded. */
export function AppCalls({ name }: AppView) {
  const { data } = useAppStatus(name);
  if (!data) return null;
  const [failed, waiting, running] = (["failed", "waiting", "running"] as const).map((field) =>
    total(data, field),
  );
  const facts = [
    failed && count(failed, "failed call"),
    waiting && count(waiting, "waiting call"),
    running && count(running, "running call"),
  ];
  return (
    <State state={failed ? "failed" : running ? "running" : waiting ? "pending" : "ok"}>
      {facts.filter(Boolean).join(", ") || "no waiting or failed calls"}
    </State>
  );
}

const DEPLOYS: Record<string, [state: string, words: string]> = {
  checking: ["running", "is being checked"],
  waiting: ["pending", "waits for a node to check it"],
  failed: ["failed", "failed its check"],
  cancelled: ["cancelled", "was cancelled"],
};

/** Return the state of a version that was deployed but isn't current, if there is one. */
export function deployState({ deploy }: AppView) {
  const look = deploy && DEPLOYS[deploy.state];
  return (
    look && (
      <State state={look[0]}>
        Version {deploy.version.version} {look[1]}
      </State>
    )
  );
}
