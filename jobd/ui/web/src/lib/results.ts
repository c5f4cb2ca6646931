// The latest finished jobs or runs of a list, newest first.

import type { JobView, RunView } from "./schema";

export interface Result {
  id: string;
  state: string;
  submitted_at: string;
  /** Null if it never started. */
  duration_ms: number | null;
}

export const finished = (executions: (JobView | RunView)[]): Result[] =>
  executions.flatMap((each) => {
    const { id, state, started_at, finished_at } = each;
    if (!finished_at) return [];
    const submitted_at = "created_at" in each ? each.created_at : each.submitted_at;
    const duration_ms = started_at ? Date.parse(finished_at) - Date.parse(started_at) : null;
    return { id, state, submitted_at, duration_ms };
  });
