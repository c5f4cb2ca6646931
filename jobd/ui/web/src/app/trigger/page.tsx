"use client";

import { Delete } from "@/components/action";
import { Definition, StoredDefinition } from "@/components/definition";
import { EventFeed } from "@/components/events";
import { Empty, SpecWarnings } from "@/components/feedback";
import { useJobColumns } from "@/components/job/columns";
import { PLAN_CHECK } from "@/components/job/spec-preview";
import { Subject } from "@/components/link";
import { More } from "@/components/more";
import { Facts, ObjectPage, Page, Tabs } from "@/components/page";
import { effectOfPause, Pause } from "@/components/pause";
import { RunTable } from "@/components/pipeline/runs";
import { reactionFacts, reactionSummary } from "@/components/reaction";
import { RunNow } from "@/components/run-now";
import { PauseServer, serverFacts } from "@/components/server";
import { ListTable } from "@/components/table";
import { Time, Value } from "@/components/text";
import { DeadLetters, PauseOrResume, Standstill, streamFacts } from "@/components/topic/consumer";
import { useParams } from "@/lib/address";
import { API } from "@/lib/api";
import { useFeed } from "@/lib/feed";
import { useApi } from "@/lib/queries";
import type { TriggerDetail } from "@/lib/schema";
import { toYaml } from "@/lib/yaml";

const NOTHING = <Empty>This trigger has no activity yet.</Empty>;

function JobsNamed({ name }: { name?: string }) {
  const list = useFeed("/jobs", { name }, (job) => job.id);
  return (
    <ListTable
      label="Jobs"
      list={list}
      columns={useJobColumns()}
      keyOf={(job) => job.id}
      empty={NOTHING}
    />
  );
}

/** The editor, or else the place where the trigger is defined. */
function Spec({ name, starts, spec, revision, registered_by }: TriggerDetail) {
  if (registered_by)
    return (
      <p>
        The code of <Subject of={`job/${registered_by}`} /> has registered this trigger. To change
        it, edit that code and run it again.
      </p>
    );
  if (starts?.startsWith("job/"))
    return <StoredDefinition kind="trigger" name={name} check={PLAN_CHECK} />;
  if (spec)
    return <Definition kind="trigger" source={toYaml(spec)} existing={{ name, revision }} />;
  return (
    <p>
      This trigger is part of the definition of <Subject of={`pipeline/${name}`} />.
    </p>
  );
}

function Actions(trigger: TriggerDetail) {
  const { name, stream, serve, starts, paused, spec, registered_by } = trigger;
  const hasEditor = !registered_by && (starts?.startsWith("job/") || spec);
  const main = useParams().tab !== "definition" || !hasEditor;
  const kind = starts?.startsWith("job/") ? "job" : "run";
  const runNow = starts && !serve && (
    <RunNow noun="trigger" name={name} starts={kind} main={main && !stream} />
  );
  const note = effectOfPause(trigger);
  const pause = !stream && !serve && (
    <Pause noun="trigger" name={name} paused={paused} note={note} main={main && !runNow} />
  );
  return (
    <>
      {stream ? <PauseOrResume name={name} stream={stream} main={main} /> : runNow || pause}
      {serve && <PauseServer {...serve} />}
      <More>
        {stream ? runNow : runNow && pause}
        <Delete noun="trigger" name={name} />
      </More>
    </>
  );
}

function Traffic(trigger: TriggerDetail) {
  const { name, event, stream, serve, manual, emits, starts } = trigger;
  const types = stream || serve || manual ? null : (event?.types ?? emits);
  const [kind, target] = starts?.split("/") ?? [];
  return (
    <Tabs
      tabs={{
        Events: types && <EventFeed filters={{ types }} empty={NOTHING} />,
        Jobs: kind === "job" && <JobsNamed name={target} />,
        Runs: kind === "pipeline" && <RunTable filters={{ pipeline: target }} empty={NOTHING} />,
        Rejections: event && types && (
          <EventFeed
            filters={{ types: "jobd:trigger:*", subject: `trigger/${name}` }}
            empty={<Empty>This trigger has not rejected any events.</Empty>}
          />
        ),
        Definition: <Spec {...trigger} />,
      }}
    />
  );
}

export default function Trigger() {
  const { name = "" } = useParams();
  return (
    <ObjectPage noun="Trigger" source={useApi("/triggers/{name}", { name })}>
      {(trigger) => (
        <Page
          title={name}
          description={trigger.spec?.description}
          summary={reactionSummary(trigger)}
          actions={<Actions {...trigger} />}
        >
          <Facts
            facts={{
              URL: trigger.webhook && (
                <Value mono text={`${location.origin}${API}/webhooks/${trigger.webhook.path}`} />
              ),
              Authentication: trigger.webhook?.scheme,
              ...(trigger.stream && streamFacts(trigger.stream)),
              ...(trigger.serve && serverFacts(trigger.serve)),
              ...(!trigger.manual && reactionFacts(trigger)),
              Skipped: trigger.skipped || undefined,
            }}
          />
          {trigger.paused && !trigger.stream && !trigger.serve && (
            <div className="notice ask">
              <p>This trigger is paused. {effectOfPause(trigger)}</p>
            </div>
          )}
          <SpecWarnings warnings={trigger.warnings} />
          {trigger.waits && (
            <div className="notice ask">
              <p>New events may have to wait: {trigger.waits}</p>
            </div>
          )}
          {trigger.refusal && (
            <div className="notice ask">
              <p>
                Last rejected <Time at={trigger.refused_at} />: {trigger.refusal}
              </p>
            </div>
          )}
          {trigger.stream && <Standstill {...trigger.stream} />}
          {trigger.stream && <DeadLetters {...trigger.stream} />}
          <Traffic {...trigger} />
        </Page>
      )}
    </ObjectPage>
  );
}
