// Events as a table. Each opens with its data and what led to it.

import { useState, type ReactNode } from "react";
import type { Params } from "@/lib/api";
import { exact, ID, pairs, pretty } from "@/lib/format";
import { isNumber } from "@/lib/json";
import { rowsOf, useApi, type List } from "@/lib/queries";
import type { CauseView, EventView } from "@/lib/schema";
import { Causes } from "./causes";
import { Dialog } from "./dialog";
import { Empty } from "./feedback";
import { Subject } from "./link";
import { Facts, Section } from "./page";
import { ListTable, timeColumn } from "./table";
import { Cut, Snippet, Value } from "./text";

function Details({ event, onClose }: { event: EventView; onClose: () => void }) {
  const cause: Partial<CauseView> = event.cause ?? {};
  const [kind, id] = event.type.startsWith("jobd:")
    ? event.subject.split("/")
    : [cause.kind, cause.id];
  return (
    <Dialog label={event.type} onClose={onClose}>
      <div className="row spread">
        <h2>{event.type}</h2>
        <button onClick={onClose}>Close</button>
      </div>
      <Facts
        facts={{
          Id: event.id,
          Subject: event.subject && <Subject of={event.subject} />,
          Time: exact(event.time),
          "Caused by": cause.kind && <Subject of={`${cause.kind}/${cause.id}`} />,
        }}
      />
      <Snippet text={pretty(event.data)} />
      {(kind === "job" || kind === "run") && id && (
        <Section title="Cause">
          <Causes kind={kind} id={id} />
        </Section>
      )}
    </Dialog>
  );
}

/** Return an event's data in one line. Of JobD's own events, ids and causes wait in the details. */
function gist({ type, data }: EventView) {
  if (!type.startsWith("jobd:")) return pairs(data);
  const plain = Object.entries(data).filter(
    ([, value]) =>
      (isNumber(value) || typeof value !== "object") && value !== "" && !ID.test(String(value)),
  );
  return pairs(Object.fromEntries(plain));
}

function EventTable({ list, empty }: { list: List<EventView>; empty: ReactNode }) {
  const [open, setOpen] = useState<EventView>();
  return (
    <>
      <ListTable<EventView>
        label="Events"
        list={list}
        empty={empty}
        keyOf={(event) => event.id}
        columns={[
          {
            title: "Type",
            width: 208,
            cell: (event) => (
              <button className="plain link" aria-label={event.type} onClick={() => setOpen(event)}>
                <Cut text={event.type} />
              </button>
            ),
          },
          {
            title: "Subject",
            width: 184,
            under: "Type",
            cell: (event) => <Subject of={event.subject} />,
          },
          { title: "Data", minor: true, cell: (event) => <Value mono text={gist(event)} /> },
          timeColumn("Time", (event) => event.time),
        ]}
      />
      {open && <Details event={open} onClose={() => setOpen(undefined)} />}
    </>
  );
}

export const FEED_EVENTS = 500;

/** The latest events, newest first. Later ones wait to be asked for. */
export function EventFeed({ filters, empty }: { filters: Params; empty: ReactNode }) {
  const latest = rowsOf(useApi("/events", { ...filters, tail: FEED_EVENTS }), (page) =>
    page.items.toReversed(),
  );
  const [shown, setShown] = useState<EventView[]>();
  if (!shown && latest.data?.length) setShown(latest.data);
  const ahead = latest.data?.findIndex((event) => event.id === shown?.[0]?.id) ?? 0;
  const waiting = {
    count: ahead < 0 ? (latest.data?.length ?? 0) : ahead,
    more: ahead < 0,
    show: () => setShown(undefined),
  };
  return <EventTable list={{ ...latest, data: shown ?? latest.data, waiting }} empty={empty} />;
}

/** What led to a job or a run, and what has happened to it. */
export function History({ kind, id }: { kind: "job" | "run"; id: string }) {
  const events = useApi(`/${kind}s/{id}/events`, { id, limit: 500 });
  return (
    <>
      <Section title="Cause">
        <Causes kind={kind} id={id} />
      </Section>
      <Section title="Events">
        <EventTable
          list={rowsOf(events, (page) => page.items)}
          empty={<Empty>These events are no longer stored.</Empty>}
        />
      </Section>
    </>
  );
}
