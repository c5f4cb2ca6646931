"use client";

import { Empty } from "@/components/feedback";
import { sizeOf } from "@/components/list-page";
import { Page } from "@/components/page";
import { useSorted } from "@/components/sorting";
import {
  actionColumn,
  countColumn,
  linkColumn,
  ListTable,
  timeColumn,
  type Column,
} from "@/components/table";
import { DeleteWorkspace, folderOf, lastRunOf, nodeOf } from "@/components/workspace";
import { pageOf } from "@/lib/address";
import { bytes } from "@/lib/format";
import { useList } from "@/lib/queries";
import type { WorkspaceView } from "@/lib/schema";

const COLUMNS: Column<WorkspaceView>[] = [
  linkColumn("Folder", folderOf, (row) => pageOf("workspace", row.id)),
  { title: "Node", width: 144, under: "Folder", sortBy: nodeOf, cell: nodeOf },
  { ...countColumn("Size", (row) => row.size_bytes, 88, bytes), minor: false },
  countColumn("Unfinished runs", (row) => row.runs.length, 128),
  { title: "Last run", width: 200, minor: true, cell: lastRunOf },
  { ...timeColumn("Last used", (row) => row.used_at), minor: true },
  actionColumn((row) => <DeleteWorkspace workspace={row} />, 80),
];

export default function Workspaces() {
  const list = useList("/workspaces");
  return (
    <Page title="Workspaces" summary={sizeOf(list, "workspace")}>
      <ListTable
        label="Workspaces"
        keyOf={(row) => row.id}
        empty={
          <Empty command="jobctl run --workspace . -- COMMAND">
            There are no workspaces. A workspace is a project's lasting folder on a node, in which
            each run continues.
          </Empty>
        }
        {...useSorted(list, COLUMNS)}
      />
    </Page>
  );
}
