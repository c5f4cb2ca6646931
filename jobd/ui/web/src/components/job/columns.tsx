import { pageOf } from "@/lib/address";
import { UNKNOWN } from "@/lib/format";
import { useApi } from "@/lib/queries";
import type { JobView } from "@/lib/schema";
import { Empty } from "../feedback";
import { Link } from "../link";
import { JobState } from "./state";
import { durationColumn, linkColumn, timeColumn, type Column } from "../table";
import { Cut, Id, useNodeName, Value } from "../text";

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

export function useJobColumns(): Column<JobView>[] {
  const nodeName = useNodeName();
  return [
    {
      ...linkColumn<JobView>(
        "Name",
        (job) => job.name,
        (job) => pageOf("job", job.id),
      ),
      apiSort: "name",
    },
    { title: "State", cell: (job) => <JobState job={job} /> },
    {
      title: "Pipeline",
      minor: true,
      cell: ({ run, step }) => (run ? <Pipeline run={run} step={step} /> : UNKNOWN),
    },
    { title: "Command", minor: true, width: 184, cell: (job) => <Value mono text={job.command} /> },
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
}

export const NoJobs = () => (
  <Empty command="jobctl run echo hello">
    No jobs have run yet. <Link href="/jobs/new">Create your first job</Link>, or start one from a
    terminal:
  </Empty>
);
