// How far a group is behind, in all of a topic or in one partition.

import { duration, number, UNKNOWN } from "@/lib/format";
import type { GroupView } from "@/lib/schema";
import { numberColumn, type Column } from "../table";

type Lag = Pick<GroupView, "lag_records" | "lag_seconds">;

/** Return the age of the oldest record that is not processed. */
export function lagTime({ lag_seconds }: Lag) {
  if (lag_seconds === null) return UNKNOWN;
  return lag_seconds ? duration(lag_seconds * 1000) : "0 s";
}

export const LAG_COLUMNS: Column<Lag>[] = [
  { title: "Lag", width: 96, right: true, cell: (row) => number(row.lag_records) },
  numberColumn("Behind by", lagTime, 112),
];
