"use client";

import { Empty } from "@/components/feedback";
import { sizeOf } from "@/components/list-page";
import { Page } from "@/components/page";
import { ForwardCommand, LastJob, ServerState } from "@/components/server";
import { useSorted } from "@/components/sorting";
import { linkColumn, ListTable, type Column } from "@/components/table";
import { pageOf } from "@/lib/address";
import { useList } from "@/lib/queries";
import type { ServerView } from "@/lib/schema";

const nameOf = (server: ServerView) => server.name;

const COLUMNS: Column<ServerView>[] = [
  linkColumn("Name", nameOf, (server) => pageOf("trigger", server.name)),
  {
    title: "State",
    width: "clamp(136px, 18vw, 280px)", // on a phone, the command needs the rest
    sortBy: (server) => server.state,
    cell: (row) => <ServerState {...row} />,
  },
  { title: "Forward", under: "Name", cell: (row) => <ForwardCommand {...row} /> },
  { title: "Last job", minor: true, cell: (row) => <LastJob {...row} /> },
];

export default function Servers() {
  const list = useList("/servers");
  return (
    <Page title="Servers" summary={sizeOf(list, "server")}>
      <ListTable
        label="Servers"
        keyOf={nameOf}
        empty={
          <Empty>
            There are no servers. A server is a job that starts with the first request and stops
            when it is idle. To define one, add a <code>serve</code> trigger to a job spec.
          </Empty>
        }
        {...useSorted(list, COLUMNS)}
      />
    </Page>
  );
}
