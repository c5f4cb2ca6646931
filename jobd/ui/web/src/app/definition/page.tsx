"use client";

import { ButtonTo, Delete } from "@/components/action";
import { canResume, Pause } from "@/components/definition/pause";
import { Start } from "@/components/definition/start";
import { DefinitionState, LatestResults } from "@/components/definition/state";
import { Subject } from "@/components/link";
import { More } from "@/components/more";
import { Facts, ObjectPage, Page } from "@/components/page";
import { reactionFacts } from "@/components/reaction";
import { serverFacts } from "@/components/server";
import { prose, Time, Value } from "@/components/text";
import { LeftRecords, streamFacts } from "@/components/topic/consumer";
import { pageOf, useParams } from "@/lib/address";
import { API } from "@/lib/api";
import { nounOf, workOf } from "@/lib/definitions";
import { pairs } from "@/lib/format";
import { useApi } from "@/lib/queries";
import type { DefinitionDetail, ScheduleView, TriggerView } from "@/lib/schema";
import { Backfill } from "./backfill";
import { Notices } from "./notices";
import { isEditable, Views } from "./views";

function OpenRuns({ pipeline }: { pipeline: string }) {
  const runs = useApi("/runs", { pipeline, state: ["pending", "running"], limit: 5 }).data;
  return runs?.items.map(({ id, gates }) => (
    <p key={id} className="ask">
      Its <Subject of={`run/${id}`} /> {gates?.length ? "waits for approval" : "has not finished"},
      and continues unless you cancel it.
    </p>
  ));
}

function Actions(definition: DefinitionDetail) {
  const { name, kind, starts, schedule, trigger } = definition;
  // The editor has its own main button.
  const main = useParams().tab !== "definition" || !isEditable(definition);
  const canStart = Boolean(starts) && !trigger?.serve;
  const isStartLikely = canStart && !trigger?.stream && !canResume(definition);
  const start = canStart && <Start definition={definition} main={main && isStartLikely} />;
  const pause = <Pause {...definition} main={main && !isStartLikely} />;
  const [likely, other] = isStartLikely ? [start, pause] : [pause, start];
  return (
    <>
      {likely}
      <More>
        {other}
        {isEditable(definition) && (
          <ButtonTo href={pageOf(kind, name, { tab: "definition" })} scopes={["write"]}>
            Edit
          </ButtonTo>
        )}
        {schedule && <Backfill name={name} />}
        <Delete
          noun={kind}
          name={name}
          title={`Delete ${nounOf(definition)} ${name}`}
          context={
            kind === "pipeline" ? (
              <OpenRuns pipeline={name} />
            ) : (
              trigger?.stream && <LeftRecords {...trigger.stream} />
            )
          }
        />
      </More>
    </>
  );
}

function commonFacts(definition: DefinitionDetail) {
  const { kind, starts, runs, started_by, schedule, next_at, results, runs_on } = definition;
  const startsAnother = kind !== "pipeline" && workOf(definition) === "run";
  return {
    Runs: starts && startsAnother ? <Subject of={starts} /> : <Value mono text={runs} />,
    "Started by": started_by,
    Place: runs_on && prose(runs_on.message),
    "Next run": schedule && <Time at={next_at} />,
    "Latest results": results.length > 0 && <LatestResults {...definition} />,
  };
}

const scheduleFacts = ({ fires, missed, skipped, queued }: ScheduleView) => ({
  "Scheduled runs": fires,
  Missed: missed || undefined,
  Skipped: skipped || undefined,
  Queued: queued || undefined,
});

function triggerFacts(trigger: TriggerView) {
  const { event, webhook, stream, serve, manual, skipped } = trigger;
  return {
    URL: webhook && <Value mono text={`${location.origin}${API}/webhooks/${webhook.path}`} />,
    Authentication: webhook?.scheme,
    Filter: pairs((event ?? webhook)?.filter ?? {}),
    ...(stream && streamFacts(stream)),
    ...(serve && serverFacts(serve)),
    ...(!manual && reactionFacts(trigger)),
    "Skipped events": skipped || undefined,
  };
}

export default function DefinitionPage() {
  const { name = "", kind } = useParams();
  return (
    <ObjectPage key={kind} noun="Definition" source={useApi("/definitions/{name}", { name, kind })}>
      {(definition) => (
        <Page
          title={definition.name}
          description={definition.description || undefined}
          summary={
            <>
              <DefinitionState {...definition} /> · {nounOf(definition)}
            </>
          }
          actions={<Actions {...definition} />}
        >
          <Facts
            facts={{
              ...commonFacts(definition),
              ...(definition.schedule && scheduleFacts(definition.schedule)),
              ...(definition.trigger && triggerFacts(definition.trigger)),
            }}
          />
          <Notices {...definition} />
          <Views {...definition} />
        </Page>
      )}
    </ObjectPage>
  );
}
