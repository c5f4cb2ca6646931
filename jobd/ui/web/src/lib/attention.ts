// What needs a person. The overview lists it, and the tab's title counts it.

import { createContext } from "react";
import { get } from "./api";
import { cache, useRead, type Source } from "./queries";
import type { JobView, RunView } from "./schema";

export const SINCE = "24h";
const SINCE_MS = 86_400_000;
const NAMES = 50;

/** The latest failure of a job's name or of a pipeline, and the results around it. */
export interface Breakage {
  name: string;
  failed: JobView | RunView;
  total: number;
  results: { id: string; state: string; submitted_at: string }[];
}

export const hasRecovered = ({ results }: Breakage) =>
  Boolean(results.find(({ state }) => state !== "cancelled")?.state.startsWith("succeeded"));

const readEnded = (id: string) =>
  cache.fetchQuery({
    queryKey: ["ended", id],
    queryFn: () => get("/jobs/{id}", { id }),
    staleTime: "static",
    gcTime: 600_000,
  });

/** Return the names whose jobs have failed, and how many failures were those of steps. */
async function brokenJobs(): Promise<{ names: Breakage[]; steps: number }> {
  const { groups } = await get("/jobs/summary", {
    since: SINCE,
    state: ["failed", "expired"],
    limit: NAMES,
  });
  if (!groups.length) return { names: [], steps: 0 };
  const all = await get("/jobs/summary", { since: SINCE, name: groups.map((group) => group.key) });
  const found = groups.map(async ({ key: name, total, last }) => {
    const failed = last[0] && (await readEnded(last[0].id));
    const results = all.groups.find((group) => group.key === name)?.last ?? [];
    return failed ? [{ name, failed, total, results }] : [];
  });
  const broken = (await Promise.all(found)).flat();
  // A step is judged by its run: other pipelines may have steps of the same name.
  return {
    names: broken.filter(({ failed }) => !failed.run),
    steps: broken.reduce((sum, { failed, total }) => sum + (failed.run ? total : 0), 0),
  };
}

async function brokenPipelines(): Promise<Breakage[]> {
  const { items } = await get("/runs", { state: "failed", limit: 200 });
  const recent = items.filter((run) => Date.now() - Date.parse(run.finished_at ?? "") < SINCE_MS);
  const found = [...Map.groupBy(recent, (run) => run.pipeline)]
    .slice(0, NAMES)
    .map(async ([name, failures]) => {
      const runs = await get("/runs", { pipeline: name, limit: 24 });
      const results = runs.items
        .filter((run) => run.finished_at)
        .map(({ id, state, created_at }) => ({ id, state, submitted_at: created_at }));
      return { name, failed: failures[0] as RunView, total: failures.length, results };
    });
  return Promise.all(found);
}

async function readAttention() {
  const [jobs, pipelines, runs, nodes] = await Promise.all([
    brokenJobs(),
    brokenPipelines(),
    get("/runs", { state: "running", limit: 500 }),
    get("/nodes"),
  ]);
  const failures = [...pipelines, ...jobs.names];
  const gated = runs.items.filter((run) => run.steps.waiting);
  const lost = nodes.items.filter((node) => node.state === "lost");
  const failing = failures.filter((failure) => !hasRecovered(failure));
  const count = failing.length + gated.length + lost.length;
  return { failures, gated, lost, count, failedSteps: jobs.steps };
}

export type Attention = Awaited<ReturnType<typeof readAttention>>;

export const useAttention = () => useRead(["attention"], readAttention, { background: true });

export const AttentionContext = createContext<Source<Attention>>({
  data: undefined,
  error: null,
  refetch() {},
});
