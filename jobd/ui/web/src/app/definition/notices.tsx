// The things that hold a definition back, or that need its user's attention.

import { effectOfPause } from "@/components/definition/pause";
import { SpecWarnings } from "@/components/feedback";
import { Linked, Subject } from "@/components/link";
import { prose, proseOf, Time } from "@/components/text";
import { DeadLetters, Standstill } from "@/components/topic/consumer";
import { useNodeWait } from "@/lib/attention";
import { nounOf } from "@/lib/definitions";
import { sentence } from "@/lib/format";
import { useApi } from "@/lib/queries";
import type { DefinitionView, TriggerView } from "@/lib/schema";
import { ActiveBackfill } from "./backfill";
import { startedKind } from "./fires";

function ScheduleNotices({ name }: { name: string }) {
  const schedule = useApi("/schedules/{name}", { name }).data;
  if (!schedule) return null;
  // The page already shows the next run and the pause.
  const reasons = schedule.reasons.filter(({ code }) => code !== "waiting" && code !== "paused");
  return (
    <>
      <SpecWarnings warnings={schedule.warnings} />
      {reasons.length > 0 && (
        <div className="notice">
          {reasons.map(({ message = "" }, index) => (
            <p key={index}>
              <Linked text={sentence(message)} kind={startedKind(schedule)} />
            </p>
          ))}
        </div>
      )}
      {schedule.backfills.map((backfill) => (
        <ActiveBackfill
          key={backfill.id}
          backfill={backfill}
          paused={schedule.state === "paused"}
        />
      ))}
    </>
  );
}

function TriggerNotices({ name, waits, refusal, refused_at, stream }: TriggerView) {
  return (
    <>
      <SpecWarnings warnings={useApi("/triggers/{name}", { name }).data?.warnings} />
      {waits && (
        <div className="notice ask">
          <p>New events may have to wait: {waits}</p>
        </div>
      )}
      {refusal && (
        <div className="notice ask">
          <p>
            Last rejected <Time at={refused_at} />: {refusal}
          </p>
        </div>
      )}
      {stream && <Standstill {...stream} />}
      {stream && <DeadLetters {...stream} />}
    </>
  );
}

export function Notices(definition: DefinitionView) {
  const { kind, name, paused, health, schedule, trigger } = definition;
  const wait = useNodeWait(kind, name);
  return (
    <>
      {/* A topic's trigger lists its pause among those of its partitions. */}
      {paused && !trigger?.stream && (
        <div className="notice ask">
          <p>
            This {nounOf(definition)} is paused. {effectOfPause(definition)}
          </p>
        </div>
      )}
      {health?.problem && (
        <div className="notice bad">
          <p>
            {proseOf(health.work, health.problem)}{" "}
            {health.work && (
              <>
                (<Subject of={health.work} />)
              </>
            )}
          </p>
        </div>
      )}
      {wait && (
        <div className="notice ask">
          <p>
            {prose(wait.detail)}{" "}
            {wait.work && (
              <>
                (<Subject of={wait.work} />)
              </>
            )}
          </p>
        </div>
      )}
      {schedule && <ScheduleNotices name={name} />}
      {trigger && <TriggerNotices {...trigger} />}
    </>
  );
}
