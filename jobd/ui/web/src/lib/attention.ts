// The things that need a person. The overview lists them, and the tab's title counts them.

import { createContext } from "react";
import { pageOf } from "./address";
import { get } from "./api";
import { mapOf } from "./maps";
import { cache, useRead, type Source } from "./queries";
import type { CauseView, JobGroup, JobView, RunView } from "./schema";
import { readWarnings, type Warning } from "./warnings";

export const SINCE = "24h";
const SINCE_MS = 86_400_000;
const NAMES = 50;
const JOBS_OF_A_NAME = 100;
const RESULTS = 24;
const FAILED = ["failed", "expired"];

type Execution = JobView | RunView;

/** A failure of a job's name or of a pipeline, and the results around it. */
export interface Breakage {
  name: string;
  failed: Execution;
  total: number;
  /** A manual success doesn't prove that the spec of a schedule or a trigger works again. */
  recovery: "none" | "manual" | "full";
  /** Whether a schedule, a trigger or the like starts it, so that nobody may have seen it fail. */
  isAutomatic: boolean;
  results: { id: string; state: string; submitted_at: string }[];
}

export const hasRecovered = ({ recovery }: Breakage) => recovery === "full";

/** Return whether a schedule, a trigger or the like started it, or the execution that it repeats. */
function isAutomatic(execution: Execution, others: Execution[]): boolean {
  const { kind = "request", id } = (execution.cause ?? {}) as Partial<CauseView>;
  if (kind !== "retry") return kind !== "request" || ("batch" in execution && !!execution.batch);
  const original = others.find((other) => other.id === id);
  return original !== undefined && isAutomatic(original, others);
}

/** Jobs with the same name do different work if their commands or their swept values differ. */
function workOf(execution: Execution) {
  if ("pipeline" in execution) return execution.pipeline;
  return JSON.stringify([execution.command, execution.display_name]);
}

/** Return the newest failure that is the last result of its work. */
const unresolved = (newestFirst: Execution[]) =>
  [...Map.groupBy(newestFirst, workOf).values()]
    .map(([last]) => last as Execution)
    .find(({ state }) => FAILED.includes(state));

/** Judge the latest failure of a name by its latest executions, which are given newest first. */
function judge(name: string, failed: Execution, total: number, latest: Execution[]): Breakage {
  const finished = latest.filter((each) => each.finished_at);
  const results = finished.slice(0, RESULTS).map((each) => ({
    id: each.id,
    state: each.state,
    submitted_at: "created_at" in each ? each.created_at : each.submitted_at,
  }));
  const decided = finished.filter(({ state }) => state !== "cancelled");
  const automatic = decided.find((each) => isAutomatic(each, latest));
  const breakage = {
    name,
    failed,
    total,
    results,
    isAutomatic: Boolean(automatic) || isAutomatic(failed, latest),
  };
  if (!decided[0] || FAILED.includes(decided[0].state)) return { ...breakage, recovery: "none" };
  const open = !automatic && unresolved([...decided, failed]);
  if (open) return { ...breakage, failed: open, recovery: "none" };
  return automatic && FAILED.includes(automatic.state)
    ? { ...breakage, failed: automatic, recovery: "manual" }
    : { ...breakage, recovery: "full" };
}

/** Return the latest jobs of a group. They are read again only after the group has changed. */
const jobsOf = ({ key: name, states, last }: JobGroup, state?: string[]) =>
  cache.fetchQuery({
    queryKey: ["jobs of", name, state, states, last[0]?.id],
    queryFn: () => get("/jobs", { name, state, since: SINCE, limit: JOBS_OF_A_NAME }),
    staleTime: ({ state }) => (state.data?.partial ? 0 : "static"),
    gcTime: 120_000,
  });

/** Return the names whose jobs have failed, and how many failures were those of steps. */
async function brokenJobs() {
  const { groups, partial } = await get("/jobs/summary", {
    since: SINCE,
    state: FAILED,
    limit: NAMES,
  });
  if (!groups.length) return { names: [], steps: 0, partial };
  const all = await get("/jobs/summary", { since: SINCE, name: groups.map((group) => group.key) });
  // A step is judged by its run. Other pipelines, and jobs outside them, may have the same name.
  const outsideRuns = (jobs: JobView[]) => jobs.filter((job) => !job.run);
  let isPartial = partial;
  async function latestOf(group: JobGroup, state?: string[]) {
    const page = await jobsOf(group, state);
    isPartial ||= Boolean(page.partial);
    return page.items;
  }
  const found = await Promise.all(
    groups.map(async (group) => {
      const failures = await latestOf(group, FAILED);
      const own = outsideRuns(failures);
      if (!own[0]) return { names: [], steps: group.total };
      const steps = failures.length - own.length;
      const namesakes = all.groups.find(({ key }) => key === group.key);
      const latest = namesakes ? outsideRuns(await latestOf(namesakes)) : [];
      return { names: [judge(group.key, own[0], group.total - steps, latest)], steps };
    }),
  );
  return {
    names: found.flatMap(({ names }) => names),
    steps: found.reduce((sum, { steps }) => sum + steps, 0),
    partial: isPartial,
  };
}

async function brokenPipelines(): Promise<Breakage[]> {
  const { items } = await get("/runs", { state: "failed", limit: 200 });
  const recent = items.filter((run) => Date.now() - Date.parse(run.finished_at ?? "") < SINCE_MS);
  const found = [...Map.groupBy(recent, (run) => run.pipeline)]
    .slice(0, NAMES)
    .map(async ([name, failures]) => {
      const latest = await get("/runs", { pipeline: name, limit: RESULTS });
      return judge(name, failures[0] as RunView, failures.length, latest.items);
    });
  return Promise.all(found);
}

/** Give a map with failed items one row. Its other jobs don't resolve the failure of one job. */
function oncePerMap(failures: Breakage[], warnings: Warning[]) {
  function isAbout({ failed }: Breakage, { href }: Warning) {
    const map = "pipeline" in failed ? undefined : mapOf(failed);
    return map !== undefined && href === pageOf("map", map);
  }
  const kept = failures.filter(
    (failure) => !hasRecovered(failure) || !warnings.some((warning) => isAbout(failure, warning)),
  );
  return {
    failures: kept,
    warnings: warnings.filter((warning) => !kept.some((failure) => isAbout(failure, warning))),
  };
}

/** Unhealthy work needs no second row while its failed or stuck job has one. */
function isRepeated({ name, health = "" }: Warning, failures: Breakage[], warnings: Warning[]) {
  if (health === "stuck") return warnings.some((other) => !other.health && other.name === name);
  return (
    FAILED.includes(health) && failures.some((each) => each.name === name && !hasRecovered(each))
  );
}

async function readAttention() {
  const [jobs, pipelines, runs, nodes, problems] = await Promise.all([
    brokenJobs(),
    brokenPipelines(),
    get("/runs", { state: "running", limit: 500 }),
    get("/nodes"),
    readWarnings(SINCE_MS),
  ]);
  const broken = [...pipelines, ...jobs.names];
  const distinct = problems.filter((each) => !isRepeated(each, broken, problems));
  const { failures, warnings } = oncePerMap(broken, distinct);
  const gated = runs.items.filter((run) => run.gates?.length);
  const lost = nodes.items.filter((node) => node.state === "lost");
  const failing = failures.filter((failure) => !hasRecovered(failure));
  const count = failing.length + gated.length + lost.length + warnings.length;
  return {
    failures,
    gated,
    lost,
    warnings,
    count,
    failedSteps: jobs.steps,
    isPartial: jobs.partial,
  };
}

export type Attention = Awaited<ReturnType<typeof readAttention>>;

// Pools and topics can get into trouble, and recover, without a write to the store.
export const useAttention = () =>
  useRead(["attention"], readAttention, { background: true, everyMs: 10_000 });

export const AttentionContext = createContext<Source<Attention>>({
  data: undefined,
  error: null,
  refetch() {},
});
