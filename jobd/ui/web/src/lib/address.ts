// The page's address: filters and selections live there, so that every view has a link.

import { useSearchParams } from "next/navigation";
import { url, type Params } from "./api";
import { ROOT } from "./root";

export const useParams = (): Partial<Record<string, string>> =>
  Object.fromEntries(useSearchParams());

/** Return this page's address with other parameters. Like every address here, it omits the root. */
export function withParams(changes: Params) {
  const query = new URLSearchParams(location.search);
  const present = Object.fromEntries([...query.keys()].map((name) => [name, query.getAll(name)]));
  return url(location.pathname.slice(ROOT.length), { ...present, ...changes });
}

export const setParams = (changes: Params) =>
  history.replaceState(null, "", ROOT + withParams(changes));

/** Change parameters so that the browser's Back button undoes the change. */
export const pushParams = (changes: Params) =>
  history.pushState(null, "", ROOT + withParams(changes));

const KEYS = {
  job: "id",
  map: "id",
  run: "id",
  broadcast: "id",
  app: "name",
  pipeline: "name",
  schedule: "name",
  trigger: "name",
  hook: "name",
  module: "name",
  topic: "name",
  node: "id",
  workspace: "id",
};
export type Kind = keyof typeof KEYS;

export const hasPage = (kind: string): kind is Kind => Object.hasOwn(KEYS, kind);

/** These kinds share one list and one page. */
const isDefinition = (kind: string) => ["pipeline", "schedule", "trigger"].includes(kind);

/** Return the address of an object's page. */
export function pageOf(kind: Kind, key: string, params?: Params) {
  const query = { [KEYS[kind]]: key, ...params };
  return isDefinition(kind) ? url("/definition", { kind, ...query }) : url(`/${kind}`, query);
}

export const pageOfList = (kind: string) => (isDefinition(kind) ? "/definitions" : `/${kind}s`);

export const pageOfComparison = (jobs: { job: string[] } | { label: string }) =>
  url("/jobs/compare", jobs);

export const pageOfActor = (name: string, node?: string) => url("/actors/actor", { name, node });

export const pageOfGroup = (topic: string, name: string) => url("/topic/group", { topic, name });

export const pageOfRecords = (
  topic: string,
  partition: number | string,
  offset?: number | string,
) => pageOf("topic", topic, { tab: "records", partition, offset });
