// Jobs that wait for a node, and the scheduler's reasons.

import { get, isNotFound } from "./api";
import { cache } from "./queries";
import type { QueuedJob } from "./schema";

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
  phase_s?: number;
  tasks?: Record<string, number>;
};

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
