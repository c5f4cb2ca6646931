// The top of the overview: paused GPUs, running jobs, and the jobs that start next.

import { PauseOrResume, PausedState } from "@/components/gpu-pause";
import { Ansi } from "@/components/job/ansi";
import { StateWithProgress } from "@/components/job/progress";
import { Link } from "@/components/link";
import { Section } from "@/components/page";
import { pageOf } from "@/lib/address";
import { count, displayName } from "@/lib/format";
import { linesOf } from "@/lib/log";
import { useApi, useRead } from "@/lib/queries";
import type { QueuedJob } from "@/lib/schema";
import { AGEING, readQueue } from "@/lib/waiting";

const RUNNING = 5;
const WAITING = 3;

/** Whether a job waits for capacity or for a concurrency key. */
const isInLine = ({ standing, state, reason }: QueuedJob) =>
  standing === "queued" ||
  (standing === "waiting" && state !== "scheduled" && reason !== "suspended");

function LastLine({ id }: { id: string }) {
  const { data } = useApi("/jobs/{id}/logs", { id, tail: 5 }, { live: false, everyMs: 5000 });
  const line = data?.items.flatMap(linesOf).findLast(({ text }) => !text.startsWith("::report "));
  return (
    line && (
      <code className="start mute">
        <Ansi text={line.text} />
      </code>
    )
  );
}

export function Now() {
  const { jobs = [], omitted = 0 } = useRead(["queue"], readQueue, AGEING).data ?? {};
  const gpus = useApi("/gpus", {}, { everyMs: 5000 }).data?.items ?? [];
  const paused = new Map(gpus.filter((gpu) => gpu.paused).map((gpu) => [gpu.node, gpu]));
  const shown = [
    ...jobs.filter(({ standing }) => standing === "running").slice(0, RUNNING),
    ...jobs.filter(isInLine).slice(0, WAITING),
    ...jobs.filter(({ standing }) => standing === "held").slice(0, WAITING),
  ];
  if (!shown.length && !paused.size) return null;
  const hidden = jobs.length + omitted - shown.length;
  return (
    <Section
      title="Now and next"
      aside={<Link href="/queue">{hidden ? count(hidden, "more job") : "Whole queue"}</Link>}
    >
      <div className="now">
        {[...paused].map(([node, gpu]) => (
          <div key={node}>
            <Link href="/gpus">GPUs of {gpu.node_name}</Link>
            <div className="row">
              <PausedState {...gpu} /> <PauseOrResume {...gpu} />
            </div>
          </div>
        ))}
        {shown.map((job) => (
          <div key={job.id}>
            <Link href={pageOf("job", job.id)}>{displayName(job)}</Link>
            <div>
              <StateWithProgress job={job} />
              {job.position && <span className="mute"> · #{job.position}</span>}
            </div>
            {job.standing === "running" && job.tasks === 1 && <LastLine id={job.id} />}
          </div>
        ))}
      </div>
    </Section>
  );
}
