import { get } from "@/lib/api";
import { useRead } from "@/lib/queries";

/** The menu: groups of addresses by label. */
export const SCREENS: Record<string, string>[] = [
  {
    Overview: "/",
    Jobs: "/jobs",
    Queue: "/queue",
    Definitions: "/definitions",
    Runs: "/runs",
    Broadcasts: "/broadcasts",
    Apps: "/apps",
    Servers: "/servers",
  },
  { Hooks: "/hooks", Events: "/events", Topics: "/topics" },
  {
    Workspaces: "/workspaces",
    Datasets: "/datasets",
    Modules: "/modules",
    "Key-value": "/kv",
    SQL: "/sql",
  },
  { Cluster: "/cluster", GPUs: "/gpus", Pools: "/pools", Actors: "/actors" },
  { Secrets: "/secrets", Tokens: "/tokens", Audit: "/audit" },
  { Manual: "/manual" },
];

/** Further places that the search finds. */
export const SHORTCUTS = {
  "Saved jobs": "/definitions?kind=saved",
  Schedules: "/definitions?kind=schedule",
  Pipelines: "/definitions?kind=pipeline",
  Triggers: "/definitions?kind=trigger",
  "Help and documentation (docs)": "/manual",
  Alerts: "/hooks",
  "New job": "/jobs/new",
  "New definition": "/definitions/new",
};

const RARELY_NEEDED = ["/sql", "/actors", "/audit"];
const ONE = { limit: 1 };

/** `jobctl apply` keeps its own records in these namespaces. */
const OF_APPLY = ["applied", "applied-jobs", "applied-missing", "applied-projects"];

async function readUsersNamespaces() {
  const { items } = await get("/kv", { limit: OF_APPLY.length + 1 });
  return { items: items.filter(({ name }) => !OF_APPLY.includes(name)) };
}

/** The lists that tell whether a cluster uses a screen. */
const CONTENTS: Record<string, () => Promise<{ items: unknown[] }>> = {
  "/broadcasts": () => get("/broadcast", ONE),
  "/apps": () => get("/apps", ONE),
  "/servers": () => get("/servers", ONE),
  "/hooks": () => get("/hooks", ONE),
  "/topics": () => get("/streams", ONE),
  "/workspaces": () => get("/workspaces", ONE),
  "/datasets": () => get("/datasets", ONE),
  "/modules": () => get("/modules", ONE),
  "/kv": readUsersNamespaces,
  "/gpus": () => get("/gpus"),
  "/pools": () => get("/pools"),
};

async function readUnused() {
  const found = Object.entries(CONTENTS).map(([href, read]) =>
    read().then(
      ({ items }) => (items.length ? [] : [href]),
      () => [],
    ),
  );
  return (await Promise.all(found)).flat();
}

/** Return the addresses of the screens that belong under "More". */
export function useMinorScreens() {
  const unused = useRead(["unused screens"], readUnused, { live: false, everyMs: 60_000 }).data;
  return [...(unused ?? Object.keys(CONTENTS)), ...RARELY_NEEDED];
}
