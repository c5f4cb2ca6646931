"use client";

import { Action, Delete } from "@/components/action";
import { StoredDefinition } from "@/components/definition";
import { PLAN_CHECK } from "@/components/job/spec-preview";
import { Linked, Subject } from "@/components/link";
import { More } from "@/components/more";
import { Facts, ObjectPage, Page, Tabs } from "@/components/page";
import { Pause } from "@/components/pause";
import { RunNow } from "@/components/run-now";
import { ScheduleState, startedKind } from "@/components/schedule-state";
import { Time } from "@/components/text";
import { Trend } from "@/components/trend";
import { useParams } from "@/lib/address";
import { json } from "@/lib/api";
import { verb } from "@/lib/command";
import { rhythm } from "@/lib/describe";
import { count, exact, sentence, typedTime, zoneName } from "@/lib/format";
import { useApi } from "@/lib/queries";
import type { ScheduleDetail } from "@/lib/schema";
import { ComingFires, PastFires } from "./fires";

function Backfill({ name }: { name: string }) {
  return (
    <Action
      label="Backfill"
      title={`Backfill ${name}`}
      note={`This starts a run for each scheduled time in a past period. Enter the period in the time zone ${zoneName()}.`}
      scopes={["run"]}
      fields={{
        start: { label: "From", type: "datetime-local" },
        end: { label: "Until", type: "datetime-local" },
        pace: {
          label: "Start the runs",
          options: { "": "One after the other", "--at-once": "All at once" },
        },
      }}
      command={({ start, end, pace }) => {
        if (!start || !end) return [];
        const [from, to] = [typedTime(start).toISOString(), typedTime(end).toISOString()];
        return {
          ...verb(
            "schedule",
            "backfill",
            name,
            "--from",
            from,
            "--to",
            to,
            ...(pace ? [pace] : []),
          ),
          ...json({ from, to, at_once: Boolean(pace) }),
        };
      }}
    />
  );
}

function Actions({ schedule }: { schedule: ScheduleDetail }) {
  const { name, state } = schedule;
  const main = useParams().tab !== "definition";
  return (
    <>
      <RunNow noun="schedule" name={name} starts={startedKind(schedule)} main={main} />
      <More>
        <Backfill name={name} />
        {state !== "finished" && <Pause noun="schedule" name={name} paused={state === "paused"} />}
        <Delete noun="schedule" name={name} />
      </More>
    </>
  );
}

function Notes(schedule: ScheduleDetail) {
  const { reasons, backfills } = schedule;
  const notes = [
    ...reasons
      .filter(({ code }) => code !== "waiting")
      .map(({ message = "" }) => sentence(message)),
    ...backfills.map(
      ({ first, last, fires }) =>
        `Backfilling from ${exact(first)} to ${exact(last)}: ${count(fires, "run")} started so far`,
    ),
  ];
  return (
    notes.length > 0 && (
      <div className="notice">
        {notes.map((note, index) => (
          <p key={index}>
            <Linked text={note} kind={startedKind(schedule)} />
          </p>
        ))}
      </div>
    )
  );
}

export default function Schedule() {
  const { name = "" } = useParams();
  return (
    <ObjectPage noun="Schedule" source={useApi("/schedules/{name}", { name })}>
      {(schedule) => (
        <Page
          title={name}
          description={schedule.spec?.description}
          summary={
            <>
              <ScheduleState schedule={schedule} /> · {rhythm(schedule)}
            </>
          }
          actions={<Actions schedule={schedule} />}
        >
          <Facts
            facts={{
              Starts: <Subject of={`${schedule.starts}/${schedule.spec?.name ?? name}`} />,
              "Next run": <Time at={schedule.due_at} />,
              Started: schedule.fires,
              Missed: schedule.missed,
              Skipped: schedule.skipped,
              Queued: schedule.queued,
            }}
          />
          <Notes {...schedule} />
          <Tabs
            tabs={{
              "Past runs": <PastFires schedule={schedule} />,
              "Upcoming runs": <ComingFires schedule={schedule} />,
              "Clock changes": <ComingFires schedule={schedule} aroundClockChanges />,
              Trend: <Trend of="schedule" name={name} kind={startedKind(schedule)} />,
              Definition: schedule.starts === "job" && (
                <StoredDefinition kind="schedule" name={name} check={PLAN_CHECK} />
              ),
            }}
          />
        </Page>
      )}
    </ObjectPage>
  );
}
