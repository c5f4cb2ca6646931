// Jobs that wait for a node, and the scheduler's reasons.

import { get, isNotFound } from "./api";
import { cache } from "./queries";
import type { JobView } from "./schema";

const REASONS_MS = 10_000;
const NAMES = 20;
const NEVER_STARTS = ["no_node", "executor", "pool_unknown", "pool_unfit", "disk_full"];
const LISTED = 500;
const INSPECTED_JOBS = 50;

export type Reason = {
  code?: string;
  message: string;
  due_ms?: number;
  key?: string;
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
 * Return the newest jobs that may wait for a node, oldest first, and whether there are older ones.
 * A fan-out counts as running as soon as its tasks exist, even if none of them can start.
 */
async function candidates(limit: number) {
  const [pending, running] = await Promise.all([
    get("/jobs", { state: "pending", limit }),
    get("/jobs", { state: "running", limit: LISTED }),
  ]);
  const fanOuts = running.items.filter((job) => job.tasks > 1);
  const isCut = (page: typeof pending, size: number) =>
    page.items.length === size && !!page.next_cursor;
  // A job that starts between the two requests is in both lists.
  const byId = new Map([...pending.items, ...fanOuts.slice(0, limit)].map((job) => [job.id, job]));
  return {
    jobs: [...byId.values()].toSorted((a, b) => a.id.localeCompare(b.id)),
    hasMore: isCut(pending, limit) || isCut(running, LISTED) || fanOuts.length > limit,
  };
}

/** Return the jobs that no node or pool could run even if idle: the oldest of each name. */
export async function unplaceableJobs() {
  const { jobs } = await candidates(LISTED);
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

const hasPendingTasks = async ({ id, state }: JobView) =>
  state === "pending" || (await reasonsOf(id)).some(({ tasks }) => tasks?.pending);

/** Return the jobs that wait for a GPU, oldest first, and whether other jobs were not checked. */
export async function jobsWaitingForGpus() {
  const { jobs, hasMore } = await candidates(INSPECTED_JOBS);
  const waits = await Promise.all(
    jobs.map(async (job) => !job.pool && (await needsGpu(job.id)) && hasPendingTasks(job)),
  );
  return { jobs: jobs.filter((_, at) => waits[at]), hasMore };
}
