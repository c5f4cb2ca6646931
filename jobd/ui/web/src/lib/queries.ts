// The cache of what the page has read, and when it is read again.

import { QueryClient, useInfiniteQuery, useQuery, type Query } from "@tanstack/react-query";
import { useEffect, useMemo } from "react";
import { get, send, url, type Params, type Path, type Reply } from "./api";

const PAGE_ROWS = 500;
/** A read rests this many times as long as it took, so that an open page can't keep a node busy. */
export const REST_FACTOR = 4;
/** Collections that depend on one kind of record. Any change may affect the others. */
const KINDS: Record<string, string> = {
  kv: "kv",
  modules: "module",
  pipelines: "pipeline",
  schedules: "schedule",
  secrets: "secret",
  tokens: "token",
};

// Nothing outlives the screen that shows it, so no editor or feed opens with old data.
export const cache = new QueryClient({
  // The stream of changes knows better than the browser whether the node can be reached.
  defaultOptions: {
    queries: { retry: false, networkMode: "always", refetchOnWindowFocus: false, gcTime: 0 },
    mutations: { networkMode: "always", gcTime: 0 },
  },
});

const startedAt = new WeakMap<Query, number>();
const outdated = new WeakSet<Query>();

cache.getQueryCache().subscribe((event) => {
  if (event.type === "updated" && event.action.type === "fetch") {
    startedAt.set(event.query, Date.now());
    if (!event.action.meta?.fetchMore) outdated.delete(event.query);
  }
});

export const markOutdated = (query: Query) => outdated.add(query);

/** Note that records of these kinds have changed. */
export function noteChanges(kinds: string[]) {
  for (const query of cache.getQueryCache().getAll()) {
    const kind = KINDS[String(query.queryKey[0]).split("/")[1] ?? ""];
    if (query.meta?.live && (!kind || kinds.includes(kind))) markOutdated(query);
  }
}

/** Read again what is shown, outdated and rested. */
export function refreshOutdated() {
  void cache.refetchQueries({
    type: "active",
    fetchStatus: "idle",
    predicate(query) {
      const endedAt = Math.max(query.state.dataUpdatedAt, query.state.errorUpdatedAt);
      const took = endedAt - (startedAt.get(query) ?? endedAt);
      return outdated.has(query) && Date.now() - endedAt >= REST_FACTOR * took;
    },
  });
}

/** Read everything again, at once. */
export function refreshAll() {
  // A first read that is in flight is not restarted, and its answer may be too old.
  cache.getQueryCache().findAll({ fetchStatus: "fetching" }).forEach(markOutdated);
  void cache.invalidateQueries();
}

/** For what depends on the records of topics, which are not in the store. */
export const POLLED = { live: false, everyMs: 2000 };

interface Options {
  enabled?: boolean;
  /** Whether changes of the store affect it. By default they do. */
  live?: boolean;
  /** How often to poll, for what changes without a write to the store. */
  everyMs?: number;
  /** Whether a hidden page needs it too. */
  background?: boolean;
}

const settings = ({ enabled, live = true, everyMs, background }: Options) => ({
  enabled,
  refetchInterval: () => (background && (document.hidden || !everyMs) ? 60_000 : everyMs),
  refetchIntervalInBackground: background,
  meta: { live },
});

/** Keep the result of a function up to date. */
export function useRead<Data>(
  queryKey: unknown[],
  queryFn: () => Promise<Data>,
  options: Options = {},
) {
  return useQuery({ queryKey, queryFn, ...settings(options) });
}

/** Keep the answer of a route up to date. */
export function useApi<P extends Path>(path: P, params: Params = {}, options?: Options) {
  return useRead([path, params], () => get(path, params), options);
}

export type Item<P extends Path> = Reply<P> extends { items: (infer Row)[] } ? Row : never;
export type ListPage<Row> = { items: Row[]; next_cursor: string | null; partial?: boolean };

/** Read every page of a list. */
export async function readAll<P extends Path>(path: P, cursor = ""): Promise<Item<P>[]> {
  const page = await send<ListPage<Item<P>>>({ path: url(path, { limit: 500, cursor }) });
  return page.items.concat(page.next_cursor ? await readAll(path, page.next_cursor) : []);
}

/** Something that is being read. */
export interface Source<Data> {
  data: Data | undefined;
  error: Error | null;
  refetch: () => unknown;
}

export interface List<Row> extends Source<Row[]> {
  loadMore?: () => unknown;
  /** Whether the history didn't respond in time, so that rows may be missing or out of order. */
  isPartial?: boolean;
  /** New rows that wait until the viewer asks for them. */
  waiting?: { count: number; more?: boolean; show: () => unknown };
}

/** Return the list within an answer. */
export function rowsOf<Data, Row>(
  { data, error, refetch }: Source<Data>,
  pick: (data: Data) => Row[],
): List<Row> {
  const isPartial = (data as Partial<ListPage<Row>> | undefined)?.partial;
  return { data: data === undefined ? undefined : pick(data), error, refetch, isPartial };
}

/** Keep a paged list up to date. */
export function useList<P extends Path>(
  path: P,
  params: Params = {},
  options: Options = {},
): List<Item<P>> {
  const { data, error, refetch, hasNextPage, isFetching, fetchNextPage } = useInfiniteQuery({
    queryKey: [path, "pages", params],
    queryFn: ({ pageParam }) =>
      send<ListPage<Item<P>>>({
        path: url(path, { ...params, limit: PAGE_ROWS, cursor: pageParam }),
      }),
    initialPageParam: "",
    getNextPageParam: (page) => page.next_cursor,
    ...settings(options),
  });
  const rows = useMemo(() => data?.pages.flatMap((page) => page.items), [data]);
  return {
    data: rows,
    error,
    refetch,
    isPartial: data?.pages.some((page) => page.partial),
    loadMore: hasNextPage && !isFetching && !error ? fetchNextPage : undefined,
  };
}

/** Keep a paged list up to date, and load all its pages. */
export function useWholeList<P extends Path>(path: P, params?: Params, options?: Options) {
  const list = useList(path, params, options);
  useEffect(() => void list.loadMore?.(), [list.loadMore, list.data]);
  return list;
}
