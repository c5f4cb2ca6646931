"use client";

import { AppCalls, deployState } from "@/components/app";
import { Empty } from "@/components/feedback";
import { ListPage } from "@/components/list-page";
import { countColumn, timeColumn } from "@/components/table";
import { useList } from "@/lib/queries";
import type { AppView } from "@/lib/schema";

export default function Apps() {
  return (
    <ListPage<AppView>
      kind="app"
      list={useList("/apps")}
      create={false}
      empty={
        <Empty command="jobctl app deploy shop.tasks:app">
          There are no apps. Deploy a Python app to call its functions by name:
        </Empty>
      }
      columns={[
        { title: "Calls", under: "Name", cell: (app) => <AppCalls {...app} /> },
        { title: "Latest deploy", minor: true, cell: deployState },
        countColumn("Version", (app) => app.version),
        timeColumn("Deployed", (app) => app.deployed_at),
      ]}
    />
  );
}
