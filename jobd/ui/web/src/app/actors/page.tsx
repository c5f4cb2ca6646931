"use client";

import { Choice, NoMatch, Search } from "@/components/filters";
import { ACTOR_LABEL } from "@/components/job/actor-mark";
import { Link } from "@/components/link";
import { sizeOf } from "@/components/list-page";
import { Page } from "@/components/page";
import { State } from "@/components/state";
import { linkColumn, ListTable, numberColumn } from "@/components/table";
import { Value } from "@/components/text";
import { pageOfActor, useParams } from "@/lib/address";
import { url } from "@/lib/api";
import { count } from "@/lib/format";
import { useApi, useList } from "@/lib/queries";
import type { ActorView } from "@/lib/schema";

export default function Actors() {
  const { node, prefix } = useParams();
  const list = useList("/actors", { node, prefix }, { live: false, everyMs: 1000 });
  const nodes = useApi("/nodes").data?.items ?? [];
  const here = useApi("/status").data?.node;
  const queued = list.data?.reduce((sum, actor) => sum + actor.mailbox, 0) ?? 0;
  return (
    <Page
      title="Actors"
      summary={list.data && `${sizeOf(list, "actor")}, ${count(queued, "message")} waiting`}
    >
      <div className="row">
        <Search name="prefix" label="Address prefix" />
        <Choice
          name="node"
          label="Node"
          unset="This node"
          options={Object.fromEntries(nodes.map(({ id, name }) => [id, name]))}
        />
        <Link href={url("/jobs", { label: ACTOR_LABEL })}>Your actors</Link>
      </div>
      <ListTable<ActorView>
        label="Actors"
        list={list}
        keyOf={(actor) => actor.address}
        empty={
          <NoMatch noun="actor" filters={{ prefix }}>
            No actors are running.
          </NoMatch>
        }
        columns={[
          linkColumn(
            "Address",
            (actor) => actor.address,
            (actor) => pageOfActor(actor.address, node ?? here),
          ),
          { title: "State", width: 104, cell: (actor) => <State state={actor.state} /> },
          { title: "Class", minor: true, cell: (actor) => <Value text={actor.class} /> },
          { title: "Last error", minor: true, cell: (actor) => <Value text={actor.last_error} /> },
          { title: "Mailbox", width: 72, right: true, cell: (actor) => actor.mailbox },
          numberColumn("Handled", (actor) => actor.handled.toLocaleString("en")),
          numberColumn("Per second", (actor) => actor.rate.toFixed(1)),
          numberColumn("Restarts", (actor) => actor.restarts, 80),
        ]}
      />
    </Page>
  );
}
