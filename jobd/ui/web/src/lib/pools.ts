import type { PoolView } from "./schema";

const KINDS: Record<string, string> = { ray: "Ray", kubernetes: "Kubernetes" };

const PROBLEMS: Record<string, string> = {
  connecting: "pool is not connected yet",
  unreachable: "pool is unreachable",
  credential: "pool rejects its credential",
  secret: "pool lacks its secret",
  no_holder: "pool has no holder",
};

export const kindOf = ({ kind }: PoolView) => kind && (KINDS[kind] ?? kind);

/** Return why a pool takes no attempts, if that is so. */
export function troubleOf({ problem }: PoolView) {
  if (!problem) return undefined;
  return {
    state: problem.code === "connecting" ? "degraded" : "unavailable",
    text: PROBLEMS[problem.code] ?? "pool is unusable",
    detail: problem.message,
  };
}
