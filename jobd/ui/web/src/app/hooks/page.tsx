"use client";

import { ButtonTo } from "@/components/action";
import { NewAlert } from "@/components/alerts";
import { Empty } from "@/components/feedback";
import { HookState } from "@/components/hook-state";
import { ListPage } from "@/components/list-page";
import { REACTION_COLUMNS } from "@/components/reaction";
import { useList } from "@/lib/queries";
import type { HookView } from "@/lib/schema";

export default function Hooks() {
  const list = useList("/hooks");
  return (
    <ListPage<HookView>
      kind="hook"
      list={list}
      create={
        <>
          <NewAlert taken={list.data?.map(({ name }) => name) ?? []} />
          <ButtonTo href="/hooks/new" scopes={["write"]} className="main">
            New hook
          </ButtonTo>
        </>
      }
      columns={[
        { title: "State", width: 120, cell: (hook) => <HookState {...hook} /> },
        ...REACTION_COLUMNS,
      ]}
      empty={
        <Empty command="jobctl apply -f pager.yaml">
          There are no hooks yet. A hook sends a webhook or starts a job when an event occurs. An
          alert is a hook that tells you when work breaks.
        </Empty>
      }
    />
  );
}
