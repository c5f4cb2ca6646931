"use client";

import { Empty } from "@/components/feedback";
import { ListPage } from "@/components/list-page";
import { ScheduleState, startedKind } from "@/components/schedule-state";
import { Results } from "@/components/state";
import { countColumn, numberColumn, timeColumn } from "@/components/table";
import { Value } from "@/components/text";
import { rhythm } from "@/lib/describe";
import { useList, useRead } from "@/lib/queries";
import { readResults } from "@/lib/results";
import type { ScheduleView } from "@/lib/schema";
import { Calendar } from "./calendar";

const RESULTS = 16;

function LatestResults(schedule: ScheduleView) {
  const { name } = schedule;
  const { data = [] } = useRead(
    ["results of", name],
    () => readResults("schedule", name, 4 * RESULTS),
    { live: false, everyMs: 10_000 },
  );
  return <Results kind={startedKind(schedule)} results={data.slice(0, RESULTS)} />;
}

export default function Schedules() {
  const list = useList("/schedules");
  return (
    <ListPage<ScheduleView>
      kind="schedule"
      list={list}
      empty={
        <Empty command="jobctl job create nightly --cron '0 2 * * *' -- echo hello">
          There are no schedules yet. A schedule runs a job at recurring times.
        </Empty>
      }
      columns={[
        { title: "State", cell: (row) => <ScheduleState schedule={row} /> },
        {
          title: "When",
          minor: true,
          width: 216,
          cell: (row) => <Value mono text={rhythm(row)} />,
        },
        numberColumn("Latest results", (row) => <LatestResults {...row} />, 144),
        countColumn("Started", (row) => row.fires, 80),
        countColumn("Missed", (row) => row.missed, 80),
        countColumn("Skipped", (row) => row.skipped, 80),
        timeColumn("Next run", (row) => row.due_at),
      ]}
    >
      {list.data?.[0] && <Calendar />}
    </ListPage>
  );
}
