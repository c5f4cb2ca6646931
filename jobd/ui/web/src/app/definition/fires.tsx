// A schedule's past and upcoming runs.

import { Empty, Loaded } from "@/components/feedback";
import { Subject } from "@/components/link";
import { State } from "@/components/state";
import { ListTable, Table, timeColumn } from "@/components/table";
import { Value } from "@/components/text";
import { count, exact, isUtc, UNKNOWN, words } from "@/lib/format";
import { rowsOf, useApi } from "@/lib/queries";
import type { FireView, PreviewedFire, ScheduleDetail, ScheduleView } from "@/lib/schema";

const OUTCOMES = { fired: "started", missed: "missed", skipped_overlap: "skipped" };

export const startedKind = ({ starts }: ScheduleView) => (starts === "job" ? "job" : "run");

function reasonOf(fire: FireView) {
  const streak =
    fire.count !== 1 && `${fire.count ? count(fire.count, "run") : "many runs"} in a row`;
  const why = fire.outcome === "skipped_overlap" ? "an earlier run was still active" : fire.detail;
  return [words(fire.reason), why, streak].filter(Boolean).join(", ");
}

function Fires({ schedule }: { schedule: ScheduleDetail }) {
  if (!schedule.recent.length) return <Empty>No scheduled time has passed yet.</Empty>;
  return (
    <Table<FireView>
      label="Past times"
      rows={schedule.recent.toSorted((a, b) => b.at.localeCompare(a.at))}
      keyOf={(fire) => fire.started ?? fire.nominal + fire.outcome}
      columns={[
        { title: "Scheduled for", width: 248, minor: true, cell: (fire) => exact(fire.nominal) },
        {
          title: "Outcome",
          width: 96,
          cell: ({ outcome }) => <State state={OUTCOMES[outcome]} />,
        },
        {
          title: "Job or run",
          width: 96,
          cell: (fire) =>
            fire.started ? <Subject of={`${startedKind(schedule)}/${fire.started}`} /> : UNKNOWN,
        },
        { title: "Reason", cell: (fire) => <Value text={reasonOf(fire)} /> },
        timeColumn("Time", (fire) => fire.at),
      ]}
    />
  );
}

export function PastFires({ name }: { name: string }) {
  return (
    <Loaded source={useApi("/schedules/{name}", { name })} what="the schedule">
      {(schedule) => <Fires schedule={schedule} />}
    </Loaded>
  );
}

export function ComingFires({
  schedule,
  aroundClockChanges,
}: {
  schedule: ScheduleView;
  aroundClockChanges?: boolean;
}) {
  const preview = useApi("/schedules/{name}/preview", {
    name: schedule.name,
    around_dst: aroundClockChanges,
  });
  const inZone = `In ${schedule.timezone}`;
  return (
    <ListTable<PreviewedFire>
      label="Upcoming runs"
      list={rowsOf(preview, (page) => page.items)}
      keyOf={(fire) => fire.nominal}
      empty={
        <Empty>
          {aroundClockChanges
            ? `No clock change in ${schedule.timezone} affects this schedule.`
            : "This schedule has no upcoming runs."}
        </Empty>
      }
      columns={[
        {
          title: inZone,
          cell: (fire) => (
            <span title={fire.local}>{fire.local.slice(0, 19).replace("T", " ")}</span>
          ),
        },
        {
          title: isUtc() ? "In UTC" : "In your time zone",
          minor: true,
          cell: (fire) => exact(fire.nominal),
        },
        { title: "Note", under: inZone, cell: (fire) => fire.note && <Value text={fire.note} /> },
        timeColumn("Due", (fire) => fire.nominal),
      ]}
    />
  );
}
