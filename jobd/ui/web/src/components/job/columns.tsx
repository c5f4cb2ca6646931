import type { ReactNode } from "react";
import { pageOf, type Kind } from "@/lib/address";
import { displayName, number, UNKNOWN } from "@/lib/format";
import { useApi } from "@/lib/queries";
import type { JobRow, JobView, RunView } from "@/lib/schema";
import { Empty } from "../feedback";
import { Link } from "../link";
import { State } from "../state";
import { ActorMark } from "./actor-mark";
import { KeptMark } from "./kept-mark";
import { jobCount, MapDuration, MapState, OfMap } from "./map";
import { StateWithProgress } from "./progress";
import { durationColumn, linkColumn, timeColumn, type Column } from "../table";
import { Cut, Id, Time, useNodeName, Value } from "../text";

/** The pipeline that a job is a step of, and its item if the step is a map. */
function Pipeline({ run, step }: { run: string; step: string | null }) {
  const found = useApi("/runs", { id_prefix: run, limit: 1 }, { live: false }).data?.items[0];
  const item = step?.split("/")[1];
  const text = `${found?.pipeline ?? "run"}${item ? `, item ${item}` : ""}`;
  return (
    <Link href={pageOf("run", run)} aria-label={`Step of ${text}`}>
      <Cut text={text} />
    </Link>
  );
}

/** The cells that differ in the row of a map, by the titles of their columns. */
const MAP_CELLS: Record<string, (id: string, job: JobView) => ReactNode> = {
  Name: (id, { name }) => (
    <Link href={pageOf("map", id)} aria-label={`${name}.map`}>
      <Cut text={`${name}.map`} />
    </Link>
  ),
  State: (id) => <OfMap id={id} show={(map) => <MapState map={map} />} />,
  Pipeline: (id) => <OfMap id={id} show={(map) => `map of ${jobCount(map)}`} />,
  Node: () => UNKNOWN,
  Id: (id) => <Id id={id} />,
  Duration: (id) => <OfMap id={id} show={(map) => <MapDuration map={map} />} />,
};

/** The definition for whose successes a row of `/jobs/overview` stands, such as `schedule/etl`. */
export const definitionOf = (job: Partial<JobRow>) => job.definition ?? undefined;

/** Return a row's definition if the row stands for runs, or for several jobs. */
export const foldedSuccesses = (job: Partial<JobRow>) =>
  job.runs || (job.jobs ?? 1) > 1 ? definitionOf(job) : undefined;

/** The cells that differ in such a row. The others describe the newest success. */
const SUCCESS_CELLS: Record<string, (kind: Kind, name: string, row: JobRow) => ReactNode> = {
  Name: (kind, name) => (
    <Link href={pageOf(kind, name)} aria-label={name}>
      <Cut text={name} />
    </Link>
  ),
  State: (_kind, _name, { jobs, runs, warned, last_warned }) => (
    <>
      <State state="succeeded" />{" "}
      {(runs || jobs) > 1 && <span className="mute">×{number(runs || jobs)}</span>}{" "}
      {last_warned && (
        <Link className="ask" href={pageOf("job", last_warned)}>
          {number(warned)} with warnings
        </Link>
      )}
    </>
  ),
};

/** In the row of a pipeline, these cells describe its newest successful run instead of a step. */
const RUN_CELLS: Record<string, (run: RunView) => ReactNode> = {
  Pipeline: ({ id }) => <Link href={pageOf("run", id)}>newest run</Link>,
  Command: () => UNKNOWN,
  Node: () => UNKNOWN,
  Id: ({ id }) => <Id id={id} />,
  Duration: durationColumn<RunView>().cell,
  Submitted: ({ created_at }) => <Time at={created_at} />,
};

function withSuccessCell(column: Column<JobView>): Column<JobView> {
  const ofSuccesses = SUCCESS_CELLS[column.title];
  const ofRun = RUN_CELLS[column.title];
  function cell(job: JobView & Partial<JobRow>) {
    if (job.last_run && ofRun) return ofRun(job.last_run);
    const [kind, name] = foldedSuccesses(job)?.split("/") ?? [];
    return name && ofSuccesses ? ofSuccesses(kind as Kind, name, job as JobRow) : column.cell(job);
  }
  return { ...column, cell };
}

type MapOf = (job: JobView) => string | undefined;

function withMapCell(column: Column<JobView>, mapOf: MapOf): Column<JobView> {
  const ofMap = MAP_CELLS[column.title];
  function cell(job: JobView) {
    const id = mapOf(job);
    return id && ofMap ? ofMap(id, job) : column.cell(job);
  }
  return { ...column, cell };
}

/** In a list with `fold_maps`, `mapOf` returns the map for which a job stands. */
export function useJobColumns(mapOf?: MapOf): Column<JobView>[] {
  const nodeName = useNodeName();
  const columns: Column<JobView>[] = [
    {
      ...linkColumn<JobView>("Name", displayName, (job) => pageOf("job", job.id)),
      apiSort: "name",
    },
    {
      title: "State",
      cell: (job) => (
        <>
          <KeptMark job={job} />
          <ActorMark job={job} />
          <StateWithProgress job={job} />
        </>
      ),
    },
    {
      title: "Pipeline",
      minor: true,
      width: 120,
      cell: ({ run, step }) => (run ? <Pipeline run={run} step={step} /> : UNKNOWN),
    },
    { title: "Command", minor: true, cell: (job) => <Value mono text={job.command} /> },
    {
      title: "Node",
      minor: true,
      width: 96,
      cell: ({ pool, node }) => <Value text={pool ? `pool ${pool}` : node && nodeName(node)} />,
    },
    { title: "Id", minor: true, width: 72, cell: (job) => <Id id={job.id} /> },
    durationColumn(),
    { ...timeColumn<JobView>("Submitted", (job) => job.submitted_at), apiSort: "time" },
  ];
  return mapOf ? columns.map((column) => withMapCell(withSuccessCell(column), mapOf)) : columns;
}

export const NoJobs = () => (
  <Empty command="jobctl run echo hello">
    No jobs have run yet. <Link href="/jobs/new">Create your first job</Link>, or start one from a
    terminal:
  </Empty>
);
