"use client";

import { Empty } from "@/components/feedback";
import { HookState } from "@/components/hook-state";
import { ListPage } from "@/components/list-page";
import { REACTION_COLUMNS } from "@/components/reaction";
import { useList } from "@/lib/queries";
import type { HookView } from "@/lib/schema";

export default function Hooks() {
  return (
    <ListPage<HookView>
      kind="hook"
      list={useList("/hooks")}
      columns={[
        { title: "State", width: 120, cell: (hook) => <HookState {...hook} /> },
        ...REACTION_COLUMNS,
      ]}
      empty={
        <Empty command="jobctl apply -f pager.yaml">
          There are no hooks yet. A hook sends a webhook or starts a job when an event occurs.
        </Empty>
      }
    />
  );
}
