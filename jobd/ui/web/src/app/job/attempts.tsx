import { Empty } from "@/components/feedback";
import { JobState } from "@/components/job/state";
import { State } from "@/components/state";
import { linkColumn, ListTable, numberColumn, timeColumn } from "@/components/table";
import { Elapsed, useNodeName, Value } from "@/components/text";
import { Timeline } from "@/components/timeline";
import { pageOf } from "@/lib/address";
import { bytes, duration, ending } from "@/lib/format";
import { useList } from "@/lib/queries";
import type { AttemptView, JobView } from "@/lib/schema";

function AttemptState({ job, attempt }: { job: JobView; attempt: AttemptView }) {
  if (!job.pool || attempt.outcome !== "running") return <State state={attempt.outcome} />;
  return job.tasks > 1 ? <State state="pending">handed to pool</State> : <JobState job={job} />;
}

export function Attempts({ job }: { job: JobView }) {
  const list = useList("/jobs/{id}/attempts", { id: job.id });
  const nodeName = useNodeName();
  const name = ({ task, attempt }: AttemptView) =>
    job.tasks > 1 ? `Task ${task}, attempt ${attempt}` : `Attempt ${attempt}`;
  const logOf = ({ task, attempt }: AttemptView) =>
    pageOf("job", job.id, { attempt, task: job.tasks > 1 ? task : null });
  return (
    <ListTable<AttemptView>
      label="Attempts"
      list={list}
      keyOf={name}
      empty={<Empty>No attempts have started.</Empty>}
      columns={[
        { ...linkColumn("Attempt", name, logOf), width: job.tasks > 1 ? 176 : 96 },
        { title: "State", width: 120, cell: (row) => <AttemptState job={job} attempt={row} /> },
        { title: "Reason", under: "Attempt", cell: (row) => <Value text={ending(row)} /> },
        {
          title: "Timeline",
          minor: true,
          width: 96,
          cell: (row) => (
            <Timeline
              state={row.outcome}
              span={[row.started_at, row.ended_at]}
              within={[job.submitted_at, job.finished_at]}
            />
          ),
        },
        {
          title: job.pool ? "Held by" : "Node",
          minor: true,
          width: 88,
          cell: (row) => <Value text={nodeName(row.node)} />,
        },
        numberColumn("CPU", (row) => duration(row.cpu_ms || null), 80),
        numberColumn("Memory", (row) => bytes(row.max_rss_bytes || null), 80),
        numberColumn("Duration", (row) => <Elapsed from={row.started_at} to={row.ended_at} />),
        timeColumn("Started", (row) => row.started_at),
      ]}
    />
  );
}
