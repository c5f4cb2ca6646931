"use client";

import { useState } from "react";
import { Action, ButtonTo, IRREVERSIBLE } from "@/components/action";
import { Choice, NoMatch, Period, Search, usePeriod } from "@/components/filters";
import { definitionOf, foldedSuccesses, NoJobs, useJobColumns } from "@/components/job/columns";
import { MapState } from "@/components/job/map";
import { JobTally } from "@/components/job/tally";
import { Link } from "@/components/link";
import { Page, Section } from "@/components/page";
import { useApiSort } from "@/components/sorting";
import { linkColumn, ListTable, timeColumn, type Column } from "@/components/table";
import { pageOf, pageOfComparison, pushParams, useParams } from "@/lib/address";
import type { Params } from "@/lib/api";
import { remove, verb } from "@/lib/command";
import { useFeed } from "@/lib/feed";
import { count, displayName, number, shortId } from "@/lib/format";
import { IDLE_MS, mapOf, mapsWithFailures } from "@/lib/maps";
import { rowsOf, useApi, useRead, type List } from "@/lib/queries";
import type { JobOverview, JobView, MapView } from "@/lib/schema";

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

/** The ids must fit into a URL. A label can choose more jobs. */
const COMPARED_IDS = 50;
const ROWS = 200;

function Skipped({ kept }: { kept: JobView[] }) {
  const names = kept.map((job) => `${displayName(job)} (${shortId(job.id)})`);
  return (
    <p className="ask">
      This skips {count(kept.length, "kept job")}: {names.join(", ")}. To delete a kept job, open
      its page.
    </p>
  );
}

function BulkActions({ jobs, onDone }: { jobs: JobView[]; onDone: () => void }) {
  const ended = jobs.filter((job) => job.finished_at);
  const open = jobs.filter((job) => !job.finished_at);
  const kept = ended.filter((job) => job.is_kept);
  const deletable = ended.filter((job) => !job.is_kept);
  const named = (title: string) => ({ label: title, title, onDone });
  return (
    <>
      {jobs.length > 1 && jobs.length <= COMPARED_IDS && (
        <ButtonTo href={pageOfComparison({ job: jobs.map(({ id }) => id) })} scopes={["read"]}>
          Compare {count(jobs.length, "job")}
        </ButtonTo>
      )}
      {open.length > 0 && (
        <Action
          {...named(`Cancel ${count(open.length, "job")}`)}
          destructive
          scopes={["run"]}
          command={() => open.map(({ id }) => verb("job", "cancel", id))}
        />
      )}
      {ended.length > 0 && (
        <>
          <Action
            {...named(`Run ${count(ended.length, "job")} again`)}
            note="The new jobs start from scratch. To continue from a checkpoint, open its job."
            scopes={["run"]}
            command={() => ended.map(({ id }) => verb("job", "retry", id))}
          />
          <Action
            {...named(`Delete ${count(deletable.length, "job")}`)}
            note={IRREVERSIBLE}
            context={kept.length > 0 && <Skipped kept={kept} />}
            destructive
            scopes={["write"]}
            command={() => deletable.map(({ id }) => remove("job", id))}
          />
        </>
      )}
    </>
  );
}

/** A job with failed items succeeds, so the list of failed jobs doesn't have it. */
function MapsWithFailures({ filters }: { filters: Params }) {
  const read = () => mapsWithFailures(filters);
  const maps = useRead(["maps with failures", filters], read, { live: false, everyMs: IDLE_MS });
  return (
    Boolean(maps.data?.length) && (
      <>
        <Section title="Recent maps with failed items">
          <ListTable<MapView>
            label="Maps"
            list={maps}
            columns={[
              linkColumn(
                "Name",
                (map) => `${map.name}.map`,
                (map) => pageOf("map", map.id),
              ),
              { title: "State", cell: (map) => <MapState map={map} /> },
              timeColumn("Submitted", (map) => map.submitted_at),
            ]}
            keyOf={(map) => map.id}
            empty={null}
          />
        </Section>
        <h2>Failed jobs</h2>
      </>
    )
  );
}

/** The number of jobs without a row, and the way to a list of single jobs. */
function MoreJobs({ items, more, more_unfinished, is_counted }: JobOverview) {
  if (!more && is_counted && !items.some(foldedSuccesses)) return null;
  const unfinished = more_unfinished ? `, ${number(more_unfinished)} of them unfinished` : "";
  return (
    <p className="mute">
      {more > 0 && `${is_counted ? "" : "At least "}${number(more)} more${unfinished} · `}
      <button type="button" className="link" onClick={() => pushParams({ all: 1 })}>
        List every job
      </button>
    </p>
  );
}

export default function Jobs() {
  const { q, state, type, label, from, to, sort: order, all: listsAll } = useParams();
  const { since, until } = usePeriod();
  const filters = { q, state, type, label, since, until };
  const isRecent = !since && !until;
  // An id, a state, a duration or a map's label asks for single jobs.
  const foldsMaps =
    !state && order !== "Duration" && !/^map[=:.]/.test(label ?? "") && !/^0/.test(q ?? "");
  const foldedMap = (job: JobView) => (foldsMaps && shortId(job.id) !== q ? mapOf(job) : undefined);
  const { sort, columns } = useApiSort(useJobColumns(foldedMap));
  const query = { ...filters, fold_maps: foldsMaps };
  // A search, a state or an order asks for every matching job.
  const isFlat = Boolean(q || state || order || listsAll);
  const feed = useFeed("/jobs", { ...query, sort }, (job) => job.id, { enabled: isFlat });
  const overview = useApi("/jobs/overview", { ...query, limit: ROWS }, { enabled: !isFlat });
  const list: List<JobView> = isFlat ? feed : rowsOf(overview, (page) => page.items);
  const isSingle = (job: JobView) => !foldedMap(job) && !foldedSuccesses(job);
  const counts = useApi("/jobs/summary", {
    ...filters,
    since: isRecent ? "24h" : since,
    by: "state",
  }).data;
  const [ids, setIds] = useState(new Set<string>());
  const jobs = list.data?.filter(isSingle) ?? [];
  const selected = jobs.filter((job) => ids.has(job.id));
  const all = jobs.length > 0 && selected.length === jobs.length;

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
    cell: (job) =>
      isSingle(job) && (
        <input
          type="checkbox"
          aria-label={`Select ${displayName(job)}`}
          checked={ids.has(job.id)}
          onChange={() => toggle(job.id)}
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
        {label && <Link href={pageOfComparison({ label })}>Compare all jobs with this label</Link>}
      </div>
      {state === "failed" && (!type || type === "python") && (
        <MapsWithFailures filters={{ q, label, since, until }} />
      )}
      <ListTable
        label="Jobs"
        list={list}
        columns={[checkboxes, ...columns]}
        keyOf={(job) => (isFlat ? job.id : (foldedMap(job) ?? definitionOf(job) ?? job.id))}
        empty={
          <NoMatch noun="job" filters={{ ...filters, from, to }}>
            <NoJobs />
          </NoMatch>
        }
      />
      {!isFlat && overview.data && <MoreJobs {...overview.data} />}
    </Page>
  );
}
