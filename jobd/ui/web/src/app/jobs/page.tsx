"use client";

import { useState } from "react";
import { Action, ButtonTo, IRREVERSIBLE } from "@/components/action";
import { Choice, NoMatch, Period, Search, usePeriod } from "@/components/filters";
import { NoJobs, useJobColumns } from "@/components/job/columns";
import { JobTally } from "@/components/job/tally";
import { Page } from "@/components/page";
import { useApiSort } from "@/components/sorting";
import { ListTable, type Column } from "@/components/table";
import { useParams } from "@/lib/address";
import { remove, verb } from "@/lib/command";
import { useFeed } from "@/lib/feed";
import { count } from "@/lib/format";
import { useApi } from "@/lib/queries";
import type { JobView } from "@/lib/schema";

const STATES: JobView["state"][] = [
  "running",
  "pending",
  "waiting",
  "scheduled",
  "succeeded",
  "failed",
  "expired",
  "cancelled",
];

function BulkActions({ jobs, onDone }: { jobs: JobView[]; onDone: () => void }) {
  const ended = jobs.filter((job) => job.finished_at);
  const open = jobs.filter((job) => !job.finished_at);
  const named = (title: string) => ({ label: title, title, onDone });
  return (
    <>
      {open.length > 0 && (
        <Action
          {...named(`Cancel ${count(open.length, "job")}`)}
          scopes={["run"]}
          command={() => open.map(({ id }) => verb("job", "cancel", id))}
        />
      )}
      {ended.length > 0 && (
        <>
          <Action
            {...named(`Run ${count(ended.length, "job")} again`)}
            scopes={["run"]}
            command={() => ended.map(({ id }) => verb("job", "retry", id))}
          />
          <Action
            {...named(`Delete ${count(ended.length, "job")}`)}
            note={IRREVERSIBLE}
            scopes={["write"]}
            command={() => ended.map(({ id }) => remove("job", id))}
          />
        </>
      )}
    </>
  );
}

export default function Jobs() {
  const { q, state, type, label, from, to } = useParams();
  const { since, until } = usePeriod();
  const filters = { q, state, type, label, since, until };
  const isRecent = !since && !until;
  const { sort, columns } = useApiSort(useJobColumns());
  const list = useFeed("/jobs", { ...filters, sort }, (job) => job.id);
  const counts = useApi("/jobs/summary", {
    ...filters,
    since: isRecent ? "24h" : since,
    by: "state",
  }).data;
  const [ids, setIds] = useState(new Set<string>());
  const jobs = list.data ?? [];
  const selected = jobs.filter((job) => ids.has(job.id));
  const all = selected.length === jobs.length;

  function toggle(id: string) {
    const next = new Set(ids);
    if (!next.delete(id)) next.add(id);
    setIds(next);
  }
  const checkboxes: Column<JobView> = {
    title: "Select",
    width: 32,
    head: (
      <input
        type="checkbox"
        aria-label="Select all"
        checked={all}
        onChange={() => setIds(new Set(all ? [] : jobs.map((job) => job.id)))}
      />
    ),
    cell: ({ id, name }) => (
      <input
        type="checkbox"
        aria-label={`Select ${name}`}
        checked={ids.has(id)}
        onChange={() => toggle(id)}
      />
    ),
  };
  return (
    <Page
      title="Jobs"
      summary={
        counts && <JobTally summary={counts} period={isRecent ? " in the last 24 hours" : ""} />
      }
      actions={
        <>
          <BulkActions jobs={selected} onDone={() => setIds(new Set())} />
          <ButtonTo href="/jobs/new" scopes={["run"]} className="main">
            New job
          </ButtonTo>
        </>
      }
    >
      <div className="row">
        <Search name="q" label="Name or id" />
        <Search name="label" label="Label, such as team=data" />
        <Choice name="state" label="State" unset="Any state" options={STATES} />
        <Choice
          name="type"
          label="Type"
          unset="Any type"
          options={["command", "container", "js", "python", "wasm"]}
        />
        <Period />
      </div>
      <ListTable
        label="Jobs"
        list={list}
        columns={[checkboxes, ...columns]}
        keyOf={(job) => job.id}
        empty={
          <NoMatch noun="job" filters={{ ...filters, from, to }}>
            <NoJobs />
          </NoMatch>
        }
      />
    </Page>
  );
}
