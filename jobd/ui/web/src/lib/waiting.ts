// Jobs that wait for a node, and the scheduler's reasons.

import { get, isNotFound } from "./api";
import { cache } from "./queries";
import type { JobView, QueuedJob } from "./schema";

const REASONS_MS = 10_000;
const NAMES = 20;
const NEVER_STARTS = ["no_node", "executor", "pool_unknown", "pool_unfit", "disk_full"];
const LISTED = 500;
const QUEUE_JOBS = 100;

/** Waiting changes the order of the queue without a write to the store. */
export const AGEING = { everyMs: 10_000 };

/** The first unfinished jobs in starting order, and how many come after them. */
export interface Queue {
  jobs: QueuedJob[];
  omitted: number;
}

export type Reason = {
  code?: string;
  message: string;
  due_ms?: number;
  job?: string;
  holders?: string[];
  tasks?: Record<string, number>;
};

/** Return why a job waits. A job that has been deleted meanwhile has no reasons. */
const reasonsOf = (id: string) =>
  cache.fetchQuery({
    queryKey: ["reasons of", id],
    queryFn: () =>
      get("/jobs/{id}/explain", { id }).then(
        ({ reasons }) => reasons as Reason[],
        (error) => (isNotFound(error) ? [] : Promise.reject(error)),
      ),
    staleTime: REASONS_MS,
    gcTime: REASONS_MS,
  });

/**
 * Return the newest jobs that may wait for a node, oldest first.
 * A fan-out counts as running as soon as its tasks exist, even if none of them can start.
 */
async function candidates() {
  const [pending, running] = await Promise.all([
    get("/jobs", { state: "pending", limit: LISTED }),
    get("/jobs", { state: "running", limit: LISTED }),
  ]);
  const fanOuts = running.items.filter((job) => job.tasks > 1);
  // A job that starts between the two requests is in both lists.
  const byId = new Map([...pending.items, ...fanOuts].map((job) => [job.id, job]));
  return [...byId.values()].toSorted((a, b) => a.id.localeCompare(b.id));
}

/** Return the jobs that no node or pool could run even if idle: the oldest of each name. */
export async function unplaceableJobs() {
  const jobs = await candidates();
  const oldest = [...Map.groupBy(jobs, (job) => job.name).values()]
    .slice(0, NAMES)
    .map(([job]) => job as JobView);
  const found = oldest.map(async (job) => {
    const reasons = await reasonsOf(job.id);
    const reason = reasons.find(({ code }) => NEVER_STARTS.includes(code ?? ""));
    return reason ? [{ job, reason: reason.message }] : [];
  });
  return (await Promise.all(found)).flat();
}

const needsGpu = (id: string) =>
  cache.fetchQuery({
    queryKey: ["needs a GPU", id],
    queryFn: () =>
      get("/jobs/{id}", { id }).then(
        ({ spec }) => Boolean(spec.gpu),
        (error) => (isNotFound(error) ? false : Promise.reject(error)),
      ),
    staleTime: "static",
    gcTime: 600_000,
  });

export async function readQueue(): Promise<Queue> {
  const { items, total } = await get("/queue", { limit: QUEUE_JOBS });
  return { jobs: items, omitted: total - items.length };
}

/** Return the jobs in the queue that use a node's GPU or wait for one. */
export async function readGpuQueue(): Promise<Queue> {
  const { jobs, omitted } = await readQueue();
  const needs = await Promise.all(jobs.map((job) => !job.pool && needsGpu(job.id)));
  return { jobs: jobs.filter((_, at) => needs[at]), omitted };
}
