// Sort a table by a click on a heading. The address names the column and the direction.

import { useEffect } from "react";
import { setParams, useParams } from "@/lib/address";
import type { List } from "@/lib/queries";
import type { Column } from "./table";

function withHeading<Row>(column: Column<Row>, sort: string | undefined, isDescending: boolean) {
  const { title } = column;
  const head = (
    <button
      className="plain sort"
      title={`Sort by ${title.toLowerCase()}`}
      onClick={() =>
        setParams({ sort: title, descending: title === sort && !isDescending ? 1 : null })
      }
    >
      {title}
      {title === sort && (isDescending ? " ↓" : " ↑")}
    </button>
  );
  return { ...column, head };
}

function compare(a?: string | number | null, b?: string | number | null) {
  if (a == null || b == null) return Number(a != null) - Number(b != null);
  return typeof a === "string" ? a.localeCompare(String(b)) : a - Number(b);
}

/** Sort a short list in the browser. */
export function useSorted<Row>(list: List<Row>, columns: Column<Row>[]) {
  const { sort, descending } = useParams();
  const by = columns.find(({ title }) => title === sort)?.sortBy;
  // The first page alone may lack the largest values.
  useEffect(() => void (by && list.loadMore?.()), [by, list.loadMore]);
  const sign = descending ? -1 : 1;
  const data = by ? list.data?.toSorted((a, b) => sign * compare(by(a), by(b))) : list.data;
  return {
    list: { ...list, data },
    columns: columns.map((each) => (each.sortBy ? withHeading(each, sort, !!descending) : each)),
  };
}

/** Return the API's `sort` for a list of jobs or runs. It is undefined for newest first. */
export function useApiSort<Row>(columns: Column<Row>[]) {
  const params = useParams();
  const chosen = columns.find(({ title, apiSort }) => apiSort && title === params.sort);
  const by = chosen ?? columns.find(({ apiSort }) => apiSort === "time");
  const isDescending = !chosen || Boolean(params.descending);
  const sort = `${isDescending ? "-" : ""}${by?.apiSort}`;
  return {
    sort: sort === "-time" ? undefined : sort,
    columns: columns.map((each) =>
      each.apiSort ? withHeading(each, by?.title, isDescending) : each,
    ),
  };
}
