"use client";

import { Empty } from "@/components/feedback";
import { sizeOf } from "@/components/list-page";
import { Page } from "@/components/page";
import { useSorted } from "@/components/sorting";
import { countColumn, ListTable, timeColumn, type Column } from "@/components/table";
import { bytes } from "@/lib/format";
import { useList } from "@/lib/queries";
import type { DatasetView } from "@/lib/schema";

const nameOf = (row: DatasetView) => row.name;
const nodesOf = (row: DatasetView) => (row.lost ? "lost; push it again" : row.nodes.join(", "));

const COLUMNS: Column<DatasetView>[] = [
  { title: "Name", sortBy: nameOf, cell: nameOf },
  { title: "Nodes", sortBy: nodesOf, cell: nodesOf },
  { ...countColumn("Size", (row) => row.size_bytes, 96, bytes), minor: false },
  countColumn("Files", (row) => row.files),
  { ...timeColumn("Updated", (row) => row.updated_at), minor: true },
];

export default function Datasets() {
  const list = useList("/datasets");
  return (
    <Page title="Datasets" summary={sizeOf(list, "dataset")}>
      <ListTable
        label="Datasets"
        keyOf={nameOf}
        empty={
          <Empty command="jobctl dataset push photos ./photos">
            There are no datasets. A dataset is a large folder that stays on a node, where jobs read
            it without a copy.
          </Empty>
        }
        {...useSorted(list, COLUMNS)}
      />
    </Page>
  );
}
