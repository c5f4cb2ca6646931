// Problems that no failed job or run reveals: with nodes, pools, topics, maps, hooks, schedules
// and the queue.

import { pageOf } from "./address";
import { get } from "./api";
import { openDeadLetters } from "./dead-letters";
import { count, displayName, sentence } from "./format";
import { latestMaps, stateOfMap } from "./maps";
import { troubleOf } from "./pools";
import { cache, readAll } from "./queries";
import type { TopicView, WorkHealth } from "./schema";
import { readQueue, unplaceableJobs } from "./waiting";

const REST_MS = 10_000;

export interface Warning {
  name: string;
  href: string;
  /** The state whose sign and colour it has. */
  state: string;
  text: string;
  detail?: string | null;
  at?: string | null;
  /** The state of an unhealthy schedule, trigger, pipeline or hook. */
  health?: string;
}

/** Return what is wrong with a topic's partitions, if anything is. */
export function topicTrouble({ unavailable, damaged, lagging }: TopicView) {
  const facts = [
    unavailable && `${count(unavailable, "partition")} unavailable`,
    damaged && `${count(damaged, "partition")} damaged`,
    lagging && `replicas are behind in ${count(lagging, "partition")}`,
  ].filter(Boolean);
  const state = unavailable || damaged ? "unavailable" : "degraded";
  return facts.length ? { state, text: facts.join(", ") } : undefined;
}

async function nodes(): Promise<Warning[]> {
  const { members } = await get("/cluster");
  return members
    .filter(({ state, alive }) => state === "up" && !alive)
    .map(({ id, name }) => ({ name, href: pageOf("node", id), state: "silent", text: "silent" }));
}

async function pools(): Promise<Warning[]> {
  const { items } = await get("/pools");
  return items.flatMap((pool) => {
    const trouble = troubleOf(pool);
    return trouble ? { name: pool.name, href: "/pools", ...trouble } : [];
  });
}

async function topics(): Promise<Warning[]> {
  const [items, triggers] = await Promise.all([readAll("/streams"), readAll("/triggers")]);
  const troubled = items.flatMap((topic) => {
    const trouble = topicTrouble(topic);
    return trouble ? { name: topic.name, href: pageOf("topic", topic.name), ...trouble } : [];
  });
  const consumers = triggers.map(async ({ name, stream }) => {
    if (!stream) return [];
    const topic = items.find((each) => each.name === stream.dead_letters);
    const letters = await openDeadLetters(topic, stream.group);
    const paused = Object.keys(stream.paused_partitions).length;
    const facts = [
      paused && `${count(paused, "partition")} paused`,
      letters && count(letters, "dead letter"),
    ];
    const text = facts.filter(Boolean).join(", ");
    return text ? { name, href: pageOf("trigger", name), state: "degraded", text } : [];
  });
  return [...troubled, ...(await Promise.all(consumers)).flat()];
}

/** A job with failed items succeeds, so only its map shows the failure. */
async function maps(sinceMs: number): Promise<Warning[]> {
  return (await latestMaps(`${sinceMs}ms`))
    .filter(({ failed }) => failed)
    .map((map) => ({
      name: map.name,
      href: pageOf("map", map.id),
      state: "failed",
      text: stateOfMap(map).text,
      at: map.finished_at,
    }));
}

/** The overview is read again after every change, which is too often for an expensive check. */
const sparingly = (name: string, queryFn: () => Promise<Warning[]>) =>
  cache.fetchQuery({
    queryKey: ["warnings of", name],
    queryFn,
    staleTime: REST_MS,
    gcTime: REST_MS,
  });

async function hooks(): Promise<Warning[]> {
  const items = await readAll("/hooks");
  const senders = items
    .filter(({ disabled, failure }) => disabled || failure)
    .map(({ name, disabled, failure }) => ({
      name,
      href: pageOf("hook", name),
      state: "failing",
      text: disabled ? "hook is disabled" : "hook is failing",
      detail: disabled ?? failure,
    }));
  const starters = items.filter(({ starts }) => starts);
  return [...senders, ...(await unhealthyAmong("hook", starters))];
}

type Defined = "schedule" | "trigger" | "pipeline";

const unhealthy = async (kind: Defined) => unhealthyAmong(kind, await readAll(`/${kind}s`));

/** A schedule, trigger or hook has the health of its pipeline, so only the pipeline is listed. */
async function unhealthyAmong(
  kind: Defined | "hook",
  items: { name: string; starts?: string | null; health?: WorkHealth | null }[],
): Promise<Warning[]> {
  const broken = items.filter(({ health }) => health && health.state !== "healthy");
  const mayShare = broken.some(({ starts }) => starts?.startsWith("pipeline"));
  const pipelines = mayShare ? await readAll("/pipelines") : [];
  return broken.flatMap(({ name, starts, health }) =>
    health && !pipelines.some((each) => starts === `pipeline/${each.name}`)
      ? {
          name,
          href: pageOf(kind, name),
          state: "failing",
          text: `${kind} is unhealthy`,
          detail: health.problem,
          at: health.since,
          health: health.state,
        }
      : [],
  );
}

/** A cluster that still has older nodes records no health. */
async function misses(sinceMs: number): Promise<Warning[]> {
  const items = await readAll("/schedules");
  return items
    .filter(({ health }) => !health)
    .filter(({ last_missed_at }) => Date.now() - Date.parse(last_missed_at ?? "") < sinceMs)
    .map(({ name, last_missed_at }) => ({
      name,
      href: pageOf("schedule", name),
      state: "degraded",
      text: "missed or skipped a scheduled run",
      at: last_missed_at,
    }));
}

async function queue(): Promise<Warning[]> {
  return (await unplaceableJobs()).map(({ job, reason }) => ({
    name: displayName(job),
    href: pageOf("job", job.id),
    state: "degraded",
    text: "cannot start",
    detail: reason,
  }));
}

async function interruptions(): Promise<Warning[]> {
  const { jobs } = await readQueue();
  return jobs.flatMap(({ id, warning, ...job }) =>
    warning
      ? {
          name: displayName(job),
          href: pageOf("job", id),
          state: "degraded",
          text: "keeps losing its progress",
          detail: sentence(warning),
        }
      : [],
  );
}

/** A check that fails becomes a warning itself, so that it neither hides nor spoils the others. */
const checked = (name: string, href: string, check: Promise<Warning[]>) =>
  check.catch(({ message }: Error): Warning[] => [
    { name, href, state: "degraded", text: "could not be checked", detail: message },
  ]);

export async function readWarnings(sinceMs: number) {
  const found = await Promise.all([
    checked("Nodes", "/cluster", nodes()),
    checked("Pools", "/pools", pools()),
    checked("Topics", "/topics", sparingly("topics", topics)),
    checked(
      "Maps",
      "/jobs?label=map",
      sparingly("maps", () => maps(sinceMs)),
    ),
    checked("Hooks", "/hooks", hooks()),
    checked("Pending jobs", "/jobs?state=pending", queue()),
    checked("Queue", "/queue", interruptions()),
    checked("Schedules", "/schedules", unhealthy("schedule")),
    checked("Missed runs", "/schedules", misses(sinceMs)),
    checked("Triggers", "/triggers", unhealthy("trigger")),
    checked("Pipelines", "/pipelines", unhealthy("pipeline")),
  ]);
  return found.flat();
}
