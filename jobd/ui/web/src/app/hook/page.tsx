"use client";

import { Action, Delete } from "@/components/action";
import { ChangeUrl, SecretGoesToo, SendTest } from "@/components/alerts";
import { Definition } from "@/components/definition/editor";
import { EventFeed } from "@/components/events";
import { Empty, SpecWarnings } from "@/components/feedback";
import { HookState } from "@/components/hook-state";
import { More } from "@/components/more";
import { Facts, ObjectPage, Page, Tabs } from "@/components/page";
import { reactionFacts, reactionSummary } from "@/components/reaction";
import { State } from "@/components/state";
import { actionColumn, ListTable, numberColumn, timeColumn } from "@/components/table";
import { prose, Time, Value } from "@/components/text";
import { useParams } from "@/lib/address";
import { url } from "@/lib/api";
import type { Command } from "@/lib/command";
import { duration } from "@/lib/format";
import { rowsOf, useApi, useWholeList } from "@/lib/queries";
import type { DeliveryView } from "@/lib/schema";
import { toYaml } from "@/lib/yaml";

const redeliver = (name: string, id: string): Command => ({
  method: "POST",
  path: url("/hooks/{name}/deliveries/{id}/redeliver", { name, id }),
  jobctl: ["hook", "redeliver", name, id],
});

function Deliveries({ name }: { name: string }) {
  const deliveries = useWholeList("/hooks/{name}/deliveries", { name });
  return (
    <ListTable<DeliveryView>
      label="Deliveries"
      list={rowsOf(deliveries, (rows) => rows.toReversed())}
      keyOf={(row) => row.id}
      empty={<Empty>This hook has not sent anything yet.</Empty>}
      columns={[
        { title: "Event", width: 184, cell: (row) => <Value text={row.event_type} /> },
        {
          title: "State",
          width: 144,
          cell: ({ state, attempts, due_at }) => (
            <State state={state}>
              {state === "pending" && attempts ? (
                <>
                  retries <Time at={due_at} />
                </>
              ) : (
                state
              )}
            </State>
          ),
        },
        {
          title: "Response",
          under: "Event",
          cell: (row) => <Value text={row.detail || row.status?.toString()} />,
        },
        numberColumn("Attempts", (row) => row.attempts),
        numberColumn("Duration", (row) => duration(row.took_ms)),
        { ...timeColumn<DeliveryView>("Created", (row) => row.created_at), under: "State" },
        actionColumn(
          ({ id }) => (
            <Action
              label="Send again"
              title={`Send delivery ${id} again`}
              scopes={["write"]}
              command={() => redeliver(name, id)}
            />
          ),
          112,
        ),
      ]}
    />
  );
}

export default function Hook() {
  const { name = "" } = useParams();
  return (
    <ObjectPage noun="Hook" source={useApi("/hooks/{name}", { name })}>
      {(hook) => (
        <Page
          title={name}
          summary={
            <>
              <HookState {...hook} /> · {reactionSummary(hook)}
            </>
          }
          actions={
            <>
              {!hook.starts && <SendTest name={name} />}
              <More>
                <ChangeUrl {...hook} />
                <Delete noun="hook" name={name} context={<SecretGoesToo {...hook} />} />
              </More>
            </>
          }
        >
          <Facts
            facts={{
              ...reactionFacts(hook),
              Place: hook.runs_on && prose(hook.runs_on.message),
              Pending: hook.pending,
            }}
          />
          <SpecWarnings warnings={hook.warnings} />
          {hook.disabled && (
            <div className="notice bad">
              <p>This hook is disabled: {hook.disabled}</p>
              <p className="mute">To enable the hook again, save its definition.</p>
            </div>
          )}
          {hook.failure && !hook.disabled && (
            <div className="notice bad">
              <p>The latest delivery attempt failed: {hook.failure}</p>
            </div>
          )}
          {hook.health?.problem && !hook.disabled && (
            <div className="notice bad">
              <p>This hook is unhealthy: {hook.health.problem}</p>
            </div>
          )}
          {hook.waits && !hook.disabled && (
            <div className="notice ask">
              <p>New events may have to wait: {hook.waits}</p>
            </div>
          )}
          <Tabs
            tabs={{
              Deliveries: !hook.starts && <Deliveries name={name} />,
              Events: (
                <EventFeed
                  filters={{ types: hook.event.types }}
                  empty={<Empty>There are no matching events yet.</Empty>}
                />
              ),
              Definition: <Definition kind="hook" source={toYaml(hook.spec)} existing={hook} />,
            }}
          />
        </Page>
      )}
    </ObjectPage>
  );
}
