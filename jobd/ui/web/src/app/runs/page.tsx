"use client";

import { Empty } from "@/components/feedback";
import { Choice, NoMatch, Period, usePeriod } from "@/components/filters";
import { Page } from "@/components/page";
import { RunTable } from "@/components/pipeline/runs";
import { useParams } from "@/lib/address";
import { useList } from "@/lib/queries";
import type { RunView } from "@/lib/schema";

const STATES: RunView["state"][] = [
  "running",
  "pending",
  "succeeded",
  "succeeded_with_warnings",
  "failed",
  "cancelled",
];

export default function Runs() {
  const { pipeline, state, from, to } = useParams();
  const filters = { pipeline, state, ...usePeriod() };
  const names = useList("/pipelines").data?.map(({ name }) => [name, name]) ?? [];
  return (
    <Page title="Runs" summary="The runs of all pipelines.">
      <div className="row">
        <Choice
          name="pipeline"
          label="Pipeline"
          unset="Any pipeline"
          options={Object.fromEntries(names)}
        />
        <Choice name="state" label="State" unset="Any state" options={STATES} />
        <Period />
      </div>
      <RunTable
        filters={filters}
        empty={
          <NoMatch noun="run" filters={{ ...filters, from, to }}>
            <Empty command="jobctl start NAME">No pipelines have run yet.</Empty>
          </NoMatch>
        }
      />
    </Page>
  );
}
