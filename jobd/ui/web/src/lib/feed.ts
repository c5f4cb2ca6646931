// Long lists with the newest row first. Rows change in place, and new ones wait to be asked for.
// A list with a `sort` has no top where new rows could wait, so it is read again like any other.

import type { InfiniteData } from "@tanstack/react-query";
import { useEffect, useState } from "react";
import { url, type Params, type Path } from "./api";
import {
  cache,
  markOutdated,
  useApi,
  useList,
  type Item,
  type List,
  type ListPage,
} from "./queries";

const HEAD_ROWS = 100;

export function useFeed<P extends Path>(
  path: P,
  params: Params,
  keyOf: (row: Item<P>) => string | number,
  {
    /** A filter that the API lacks. */
    select = (rows: Item<P>[]) => rows,
    enabled = true,
  } = {},
): List<Item<P>> {
  const isSorted = Boolean(params.sort);
  const whole = useList(path, params, { live: isSorted, enabled });
  const list = { ...whole, data: whole.data && select(whole.data) };
  const head = useApi(path, { ...params, limit: HEAD_ROWS }, { enabled: enabled && !isSorted })
    .data as ListPage<Item<P>> | undefined;
  const headRows = select(head?.items ?? []);
  const address = url(path, params);
  const [top, setTop] = useState<{ address: string; key: string | number }>();

  const newest = list.data?.[0];
  const start =
    top?.address === address ? (list.data?.findIndex((row) => keyOf(row) <= top.key) ?? -1) : -1;
  if (newest && start < 0 && !isSorted) setTop({ address, key: keyOf(newest) });

  const fresh = new Map(headRows.map((row) => [keyOf(row), row]));
  const data = list.data?.slice(Math.max(start, 0)).map((row) => {
    const other = fresh.get(keyOf(row));
    fresh.delete(keyOf(row));
    return other && revisionOf(other) >= revisionOf(row) ? other : row;
  });

  const { refetch } = list;
  const firstArrived = data?.length === 0 && fresh.size > 0;
  useEffect(() => {
    if (firstArrived) refetch();
  }, [firstArrived, refetch]);

  // The filter may have emptied the first pages.
  const loadNext = data?.length === 0 ? list.loadMore : undefined;
  useEffect(() => void loadNext?.(), [loadNext]);

  function show() {
    if (headRows[0]) setTop({ address, key: keyOf(headRows[0]) });
    refetch();
  }
  if (isSorted) return list;
  return { ...list, data, waiting: { count: fresh.size, more: fresh.size === HEAD_ROWS, show } };
}

const revisionOf = (row: unknown) => (row as { revision?: number }).revision ?? 0;

/** Apply the rows of the stream of changes to the feeds of a path. */
export function patchFeeds<Row extends { id: string }>(
  path: Path,
  changed: Row[],
  removed: string[],
  overflow: boolean,
) {
  const rows = new Map(changed.map((row) => [row.id, row]));
  const gone = new Set(removed);
  for (const query of cache.getQueryCache().findAll({ queryKey: [path, "pages"] })) {
    const data = query.state.data as InfiniteData<ListPage<Row>> | undefined;
    const shown = data?.pages.flatMap((page) => page.items) ?? [];
    // A row that left the store may still be in the history.
    if (overflow || shown.some((row) => gone.has(row.id))) markOutdated(query);
    if (!data || !shown.some((row) => rows.has(row.id))) continue;
    // A read in flight will overwrite the patch.
    if (query.state.fetchStatus === "fetching") markOutdated(query);
    const pages = data.pages.map((page) => ({
      ...page,
      items: page.items.map((row) => rows.get(row.id) ?? row),
    }));
    cache.setQueryData(
      query.queryKey,
      { ...data, pages },
      { updatedAt: query.state.dataUpdatedAt },
    );
  }
}
