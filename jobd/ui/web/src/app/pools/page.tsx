"use client";

import { Meter } from "@/components/chart";
import { Empty, Loaded } from "@/components/feedback";
import { Link } from "@/components/link";
import { Facts, Page, Section } from "@/components/page";
import { State } from "@/components/state";
import { Id, prose } from "@/components/text";
import { pageOf } from "@/lib/address";
import { count, displayName, gib, number } from "@/lib/format";
import { kindOf, troubleOf } from "@/lib/pools";
import { POLLED, useApi } from "@/lib/queries";
import type { PoolLargest, PoolView, PoolWait } from "@/lib/schema";

const SHOWN = 8;

const largestRequest = ({ cpu, memory_bytes, gpu }: PoolLargest = {}) =>
  [
    cpu != null && count(cpu, "CPU"),
    memory_bytes != null && gib(memory_bytes),
    gpu != null && count(gpu, "GPU"),
  ]
    .filter(Boolean)
    .join(", ");

function Wait({ job: id, task, message }: PoolWait) {
  const job = useApi("/jobs/{id}", { id }, { live: false }).data;
  return (
    <li aria-label={job?.name}>
      <Link href={pageOf("job", id)}>
        {job ? displayName(job) : "job"}
        {job && job.tasks > 1 && `, task ${task}`}
      </Link>
      <span>{prose(message)}</span>
      <Id id={id} />
    </li>
  );
}

function Waits({ name }: PoolView) {
  return (
    <Loaded source={useApi("/pools/{name}", { name }, POLLED)} what="the waiting attempts">
      {({ waits, waiting = 0 }) => (
        <>
          <ul className="attention">
            {waits.slice(0, SHOWN).map((wait) => (
              <Wait key={wait.job + wait.task} {...wait} />
            ))}
          </ul>
          {waiting > SHOWN && (
            <p className="mute">This list leaves out {count(waiting - SHOWN, "attempt")}.</p>
          )}
        </>
      )}
    </Loaded>
  );
}

function Pool(pool: PoolView) {
  const { name, holder, slots = 0, running = 0, waiting = 0, queued, unfit } = pool;
  const trouble = troubleOf(pool);
  // Without a report from the holder, the counts are unknown rather than 0.
  const isReported = Boolean(pool.kind);
  return (
    <Section title={name} aside={<State state={trouble?.state ?? "ok"}>{trouble?.text}</State>}>
      {trouble && (
        <div className={trouble.state === "degraded" ? "notice ask" : "notice bad"}>
          <p>{prose(trouble.detail)}</p>
          <p className="mute">Until this is resolved, new jobs for the pool wait in the queue.</p>
        </div>
      )}
      <Facts
        facts={{
          Kind: kindOf(pool),
          Version: pool.version,
          "Held by": holder && <Link href={pageOf("node", holder)}>{pool.holder_name}</Link>,
          Slots: isReported && <Meter used={running + waiting} total={slots} format={number} />,
          Running: isReported && number(running),
          "Waiting in the pool": isReported && number(waiting),
          "Queued in JobD": number(queued),
          "Largest request": largestRequest(pool.largest),
        }}
      />
      {unfit > 0 && (
        <div className="notice ask">
          <p>
            {count(unfit, "queued attempt")} can never run in this pool, because of the job's type
            or the size of its request. <Link href="/jobs?state=pending">Show pending jobs</Link>
          </p>
        </div>
      )}
      {waiting > 0 && <Waits {...pool} />}
    </Section>
  );
}

function summary(pools: PoolView[]) {
  const troubled = pools.filter((pool) => pool.problem).length;
  return count(pools.length, "pool") + (troubled ? `, ${troubled} unavailable` : "");
}

export default function Pools() {
  const source = useApi("/pools", {}, POLLED);
  return (
    <Page title="Pools" summary={source.data && summary(source.data.items)}>
      <Loaded source={source} what="the pools">
        {({ items }) =>
          items.length ? (
            items.map((pool) => <Pool key={pool.name} {...pool} />)
          ) : (
            <Empty>
              There are no pools. A pool runs your jobs on a Ray or Kubernetes cluster. To add one,
              set <code>execution.pools</code> in a node's configuration.
            </Empty>
          )
        }
      </Loaded>
    </Page>
  );
}
