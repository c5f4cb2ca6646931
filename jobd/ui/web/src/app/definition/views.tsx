// The tabs of a definition's page.

import { Definition, StoredDefinition } from "@/components/definition/editor";
import { Owner } from "@/components/definition/owner";
import { EventFeed } from "@/components/events";
import { Empty, Loaded } from "@/components/feedback";
import { useJobColumns } from "@/components/job/columns";
import { PLAN_CHECK } from "@/components/job/spec-preview";
import { Tabs } from "@/components/page";
import { PIPELINE_CHECK } from "@/components/pipeline/check";
import { RunTable } from "@/components/pipeline/runs";
import { ListTable, type Column } from "@/components/table";
import { Value } from "@/components/text";
import { JobTrend, RunTrend } from "@/components/trend";
import { nounOf, ownJobs, workOf } from "@/lib/definitions";
import { useFeed } from "@/lib/feed";
import { useApi } from "@/lib/queries";
import type { DefinitionView, JobView, TriggerView } from "@/lib/schema";
import { toYaml } from "@/lib/yaml";
import { ComingFires, PastFires } from "./fires";
import { Grid } from "./grid";

const INPUT_CHARS = 200;

function NoWork(definition: DefinitionView) {
  const verb = definition.trigger?.serve ? "job forward" : "start";
  return (
    <Empty command={`jobctl ${verb} ${definition.name}`}>
      This {nounOf(definition)} has not run yet.
    </Empty>
  );
}

function Input({ id }: { id: string }) {
  const input = useApi("/jobs/{id}", { id }, { live: false }).data?.spec.input;
  return <Value mono text={JSON.stringify(input)?.slice(0, INPUT_CHARS)} />;
}

const INPUT: Column<JobView> = {
  title: "Input",
  under: "Name",
  cell: ({ id }) => <Input id={id} />,
};

function Jobs(definition: DefinitionView) {
  const list = useFeed("/jobs", { name: definition.name }, (job) => job.id, {
    select: (jobs) => ownJobs(definition, jobs),
  });
  // None of these jobs is a step, and their inputs tell them apart better than their commands.
  const columns = useJobColumns()
    .filter(({ title }) => title !== "Command")
    .map((column) => (column.title === "Pipeline" ? INPUT : column));
  return (
    <ListTable
      label="Jobs"
      list={list}
      columns={columns}
      keyOf={(job) => job.id}
      empty={<NoWork {...definition} />}
    />
  );
}

/** The editor of a trigger that emits an event or starts a pipeline. */
function TriggerEditor({ name }: { name: string }) {
  return (
    <Loaded source={useApi("/triggers/{name}", { name })} what="the definition">
      {({ spec, revision }) => (
        <Definition kind="trigger" source={toYaml(spec)} existing={{ name, revision }} />
      )}
    </Loaded>
  );
}

/** Neither a job's registration nor a step's webhook has a spec of its own. */
export const isEditable = ({ owner }: DefinitionView) =>
  owner?.kind !== "job" && owner?.kind !== "pipeline";

function SpecEditor(definition: DefinitionView) {
  const { name, kind } = definition;
  if (kind === "pipeline")
    return <StoredDefinition kind={kind} name={name} check={PIPELINE_CHECK} />;
  if (workOf(definition) === "job")
    return <StoredDefinition kind={kind} name={name} check={PLAN_CHECK} />;
  return <TriggerEditor name={name} />;
}

function eventTabs({ name, event, emits, stream, serve, manual }: TriggerView) {
  const types = event?.types ?? emits;
  if (!types || stream || serve || manual) return {};
  return {
    Events: (
      <EventFeed filters={{ types }} empty={<Empty>There are no matching events yet.</Empty>} />
    ),
    Rejections: event && (
      <EventFeed
        filters={{ types: "jobd:trigger:*", subject: `trigger/${name}` }}
        empty={<Empty>This trigger has not rejected any events.</Empty>}
      />
    ),
  };
}

export function Views(definition: DefinitionView) {
  const { name, starts, schedule, trigger, owner } = definition;
  const work = workOf(definition);
  const pipeline = starts?.split("/")[1] ?? name;
  return (
    <Tabs
      tabs={{
        Jobs: work === "job" && <Jobs {...definition} />,
        Runs: work === "run" && (
          <>
            <Grid pipeline={pipeline} />
            <RunTable filters={{ pipeline }} empty={<NoWork {...definition} />} />
          </>
        ),
        ...(trigger && eventTabs(trigger)),
        "Past times": schedule && <PastFires name={name} />,
        "Upcoming runs": schedule && <ComingFires schedule={schedule} />,
        "Clock changes": schedule && <ComingFires schedule={schedule} aroundClockChanges />,
        Trend:
          work &&
          (work === "job" ? (
            <JobTrend name={name} definition={definition} />
          ) : (
            <RunTrend pipeline={pipeline} />
          )),
        Definition: (
          <>
            {owner && <Owner {...owner} />}
            {isEditable(definition) && <SpecEditor {...definition} />}
          </>
        ),
      }}
    />
  );
}
