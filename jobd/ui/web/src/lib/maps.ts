// The maps of Python functions. A map has no record: it consists of the jobs that carry its label.

import { get, type Params } from "./api";
import { count, ID, number } from "./format";
import { cache, useApi } from "./queries";
import type { JobView, MapView } from "./schema";

export const IDLE_MS = 10_000;
const RECENT_MAPS = 20;

/** Return the id of the map that a job belongs to. The node applies the same rule. */
export const mapOf = ({ type, retry_of, labels: { map } }: JobView) =>
  type === "python" && !retry_of && map && ID.exec(map)?.[0] === map ? map : undefined;

export const itemsDone = (map: MapView) => map.succeeded + map.failed;

/** Return a map's state and the words for it. Clients of version 0.2.0 don't count items. */
export function stateOfMap(map: MapView): { state: string; text: string } {
  const { total, failed, jobs, finished_at } = map;
  const done = itemsDone(map);
  const progress =
    total === null ? count(done, "item") : `${number(done)} of ${count(total, "item")}`;
  if (!finished_at) {
    const state = jobs.running || done ? "running" : "pending";
    if (!done && total === null) return { state, text: state };
    return { state, text: progress + (failed ? `, ${number(failed)} failed` : "") };
  }
  const isShort = total !== null && done < total;
  if (failed) {
    const text = isShort
      ? `${progress}, ${number(failed)} failed`
      : `${number(failed)} of ${count(done, "item")} failed`;
    return { state: "failed", text };
  }
  if (!done && jobs.failed) return { state: "failed", text: `${count(jobs.failed, "job")} failed` };
  if (jobs.cancelled)
    return { state: "cancelled", text: done ? `stopped after ${progress}` : "cancelled" };
  // Its caller may have ended, or may only be slow to take the results.
  if (isShort) return { state: "pending", text: progress };
  return { state: "succeeded", text: done ? `${count(done, "item")} succeeded` : "succeeded" };
}

/** Keep a map up to date. Each read covers all its jobs, so a map without open jobs is polled. */
export function useMap(id?: string) {
  const isIdle = Boolean(cache.getQueryData<MapView>(["/maps/{id}", { id }])?.finished_at);
  return useApi("/maps/{id}", { id }, { live: !isIdle, everyMs: isIdle ? IDLE_MS : undefined });
}

/** Return a job of each of the newest maps that match the filters of a list of jobs. */
async function jobsOfNewestMaps({ label, ...filters }: Params) {
  const labels = label ? ["map", String(label)] : "map";
  const wanted = { ...filters, type: "python", label: labels, fold_maps: true, limit: RECENT_MAPS };
  return (await get("/jobs", wanted)).items.filter(mapOf);
}

const mapsOf = (jobs: JobView[]) =>
  Promise.all(jobs.map((job) => get("/maps/{id}", { id: mapOf(job) })));

/** Return the newest maps that have failed items. Their jobs may all have succeeded. */
export const mapsWithFailures = async (filters: Params) =>
  (await mapsOf(await jobsOfNewestMaps(filters))).filter((map) => map.failed);
