// Saved jobs, schedules, triggers and pipelines, which the UI shows alike.

import type { DefinitionView, JobView } from "./schema";

/** Return the word that people use for a definition. The node stores a saved job as a trigger. */
export function nounOf({ kind, trigger }: DefinitionView) {
  if (kind !== "trigger") return kind;
  if (trigger?.manual) return "saved job";
  return trigger?.serve ? "server" : "trigger";
}

/** Return the kind of work that a definition starts, or nothing if it only emits events. */
export function workOf({ starts }: DefinitionView) {
  if (!starts) return undefined;
  return starts.startsWith("job/") ? "job" : "run";
}

const CAUSES_BY_DEFINITIONS = ["schedule", "backfill", "event", "webhook", "stream"];

/**
 * Return those of a name's jobs that its definition has started, and their retries. The others are
 * steps, or were submitted by themselves.
 */
export function ownJobs({ results, trigger }: DefinitionView, namesakes: JobView[]) {
  const byId = new Map(namesakes.map((job) => [job.id, job]));
  function isOwn({ id, run, batch, cause, retry_of }: JobView): boolean {
    if (run) return false;
    if (batch || trigger?.serve || results.some((result) => result.id === id)) return true;
    if (retry_of) {
      // A retry of a job beyond this list may be the definition's, so it isn't hidden.
      const earlier = byId.get(retry_of);
      return !earlier || isOwn(earlier);
    }
    // A start by hand names the definition.
    if (cause?.kind === "request") return cause.id !== "";
    return CAUSES_BY_DEFINITIONS.includes(cause?.kind ?? "");
  }
  return namesakes.filter(isOwn);
}
