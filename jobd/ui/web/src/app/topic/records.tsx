// The records of a topic: a partition page by page, or all of them as they come.

import { useEffect, useState, type ReactNode } from "react";
import { Dialog } from "@/components/dialog";
import { Empty, Failure } from "@/components/feedback";
import { Choice, NoMatch, Search } from "@/components/filters";
import { Facts, Section } from "@/components/page";
import { ListTable, numberColumn, timeColumn } from "@/components/table";
import { Cut, Json, Snippet, Value } from "@/components/text";
import { setParams, useParams } from "@/lib/address";
import { get, type Params } from "@/lib/api";
import { exact, number, pretty, UNKNOWN } from "@/lib/format";
import { rowsOf, useRead, type List } from "@/lib/queries";
import { TAIL_RATE, TAIL_RECORDS, useTail } from "@/lib/records";
import type { RecordView, TopicDetail } from "@/lib/schema";

const PAGE_RECORDS = 100;
const CELL_CHARS = 300;

const keyOf = ({ key }: RecordView) =>
  typeof key === "string" ? key : key && `base64 ${key.base64}`;

function valueOf(record: RecordView, write: (data: unknown) => string) {
  if (record.tombstone) return "tombstone";
  return "data" in record ? write(record.data) : (record.text ?? `base64 ${record.base64}`);
}

/** A producer may give any number as the time. */
const timeOf = ({ timestamp }: RecordView) => new Date(timestamp).toJSON();

function Details({ record, onClose }: { record: RecordView; onClose: () => void }) {
  const title = `Offset ${record.offset} of partition ${record.partition}`;
  const time = timeOf(record);
  return (
    <Dialog label={title} onClose={onClose}>
      <div className="row spread">
        <h2>{title}</h2>
        <button onClick={onClose}>Close</button>
      </div>
      <Facts
        facts={{ Key: <Value mono text={keyOf(record)} />, Time: time ? exact(time) : UNKNOWN }}
      />
      <Snippet text={valueOf(record, pretty)} />
      <Section title="Headers">
        <Json value={record.headers} />
      </Section>
    </Dialog>
  );
}

function RecordTable({ list, empty }: { list: List<RecordView>; empty: ReactNode }) {
  const [open, setOpen] = useState<RecordView>();
  function gist(record: RecordView) {
    const text = valueOf(record, JSON.stringify);
    return text.length > CELL_CHARS ? `${text.slice(0, CELL_CHARS)}…` : text;
  }
  return (
    <>
      <ListTable<RecordView>
        label="Records"
        list={list}
        empty={empty}
        keyOf={({ partition, offset }) => `${partition}/${offset}`}
        columns={[
          {
            title: "Offset",
            width: 96,
            cell: (record) => (
              <button className="plain link" onClick={() => setOpen(record)}>
                {record.offset}
              </button>
            ),
          },
          numberColumn("Partition", (record) => record.partition, 72),
          {
            title: "Key",
            width: 184,
            minor: true,
            cell: (row) => <Value mono text={keyOf(row)} />,
          },
          {
            title: "Value",
            cell: (record) => (
              <div className={record.tombstone ? "mute" : "mono"}>
                <Cut text={gist(record)} />
              </div>
            ),
          },
          timeColumn("Time", timeOf),
        ]}
      />
      {open && <Details record={open} onClose={() => setOpen(undefined)} />}
    </>
  );
}

const partitionsOf = ({ partitions }: TopicDetail) =>
  Object.fromEntries(partitions.map(({ partition }) => [partition, `Partition ${partition}`]));

const NoRecords = ({ topic }: { topic: string }) => (
  <Empty command={`echo '{"id": 1}' | jobctl stream produce ${topic}`}>
    There are no records yet.
  </Empty>
);

const sizeOf = ({ start, end }: TopicDetail["partitions"][number]) => (end ?? 0) - (start ?? 0);

/** Return the first partition that has records. Once there is one, the choice stays. */
function useFirstFilled({ partitions }: TopicDetail) {
  const [kept, keep] = useState<number>();
  const first = partitions.find((each) => sizeOf(each) > 0)?.partition;
  if (kept === undefined && first !== undefined) keep(first);
  return String(kept ?? first ?? 0);
}

export function Records({ topic }: { topic: TopicDetail }) {
  const initial = useFirstFilled(topic);
  const { partition = initial, offset, since } = useParams();
  const params = { topic: topic.name, partition, offset, since, limit: PAGE_RECORDS };
  const page = useRead(
    ["records", topic.id, params],
    () => get("/streams/{topic}/partitions/{partition}/records", params),
    { live: false },
  );
  const { data, refetch } = page;
  const end = topic.partitions[Number(partition)]?.end ?? 0;
  const hasGrown = data && data.next_offset >= data.end && end > data.end;
  useEffect(() => {
    if (hasGrown) void refetch();
  }, [hasGrown, end, refetch]);

  const go = (to: number) => setParams({ offset: Math.max(to, data?.start ?? 0), since: null });
  const first = Math.min(Number(offset ?? Infinity), data?.items[0]?.offset ?? end);
  const hasEarlier = data && Boolean(offset ?? since) && first > data.start;
  const hasLater = data && data.next_offset < data.end;
  return (
    <>
      <div className="row spread">
        <div className="row">
          <Choice
            name="partition"
            label="Partition"
            initial={initial}
            options={partitionsOf(topic)}
            also={{ offset: null }}
          />
          <Search name="offset" label="From offset" also={{ since: null }} />
          <Search name="since" label="Since, such as 10m" also={{ offset: null }} />
        </div>
        <div className="row">
          <button disabled={!hasEarlier} onClick={() => go(0)}>
            First
          </button>
          <button disabled={!hasEarlier} onClick={() => go(first - PAGE_RECORDS)}>
            Earlier
          </button>
          <button disabled={!hasLater} onClick={() => go(data?.next_offset ?? 0)}>
            Later
          </button>
          <button disabled={!hasLater} onClick={() => go(end - PAGE_RECORDS)}>
            Last
          </button>
        </div>
      </div>
      <RecordTable
        list={rowsOf(page, ({ items }) => items)}
        empty={
          <NoMatch noun="record" filters={{ offset, since }}>
            {topic.records ? (
              <Empty>Partition {partition} is empty. Choose another partition.</Empty>
            ) : (
              <NoRecords topic={topic.name} />
            )}
          </NoMatch>
        }
      />
    </>
  );
}

function Following({
  topic,
  filters,
  restart,
}: {
  topic: string;
  filters: Params;
  restart: () => void;
}) {
  const [paused, setPaused] = useState(false);
  const { records, hasGaps, end } = useTail({ topic, last: TAIL_RECORDS, ...filters }, paused);
  const error = end instanceof Error ? end : null;
  if (error && !records?.length) return <Failure error={error} retry={restart} />;
  return (
    <>
      <div className="row spread">
        <p className="mute" role="status">
          {end === "flooded"
            ? `Paused: more than ${number(TAIL_RATE)} records arrived in one second. Add a filter to see fewer records.`
            : paused || end
              ? "Paused."
              : `Showing the latest ${TAIL_RECORDS} records as they arrive, newest first.`}
          {hasGaps && " The retention policy deleted some records before they could be shown."}
        </p>
        {paused || end ? (
          <button onClick={restart}>Follow</button>
        ) : (
          <button onClick={() => setPaused(true)}>Pause</button>
        )}
      </div>
      <RecordTable
        list={{ data: records, error, refetch: restart }}
        empty={
          <NoMatch noun="record" filters={filters}>
            <NoRecords topic={topic} />
          </NoMatch>
        }
      />
    </>
  );
}

export function Tail({ topic }: { topic: TopicDetail }) {
  const { partition, key, header, filter } = useParams();
  const filters = { partition, key, header, filter };
  const [starts, setStarts] = useState(0);
  return (
    <>
      <div className="row">
        <Choice
          name="partition"
          label="Partition"
          unset="All partitions"
          options={partitionsOf(topic)}
        />
        <Search name="key" label="Key" />
        <Search name="header" label="Header: name=value" />
        <Search name="filter" label="Data: path=value" />
      </div>
      <Following
        key={JSON.stringify([topic.id, filters, starts])}
        topic={topic.name}
        filters={filters}
        restart={() => setStarts(starts + 1)}
      />
    </>
  );
}
