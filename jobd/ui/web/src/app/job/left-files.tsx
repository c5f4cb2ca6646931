// The files that only a job's node has, and the caches that it didn't keep.

import { Snippet } from "@/components/text";
import { asJobctl } from "@/lib/command";
import { bytes, count } from "@/lib/format";
import type { JobDetail, LeftFilesView } from "@/lib/schema";

function Place({ job, left }: { job: JobDetail; left: LeftFilesView }) {
  const { task, attempt, place, paths, files, size_bytes } = left;
  const jobctl = ["job", "download", job.id, `--${place}`];
  if (job.tasks > 1) jobctl.push("--task", `${task}`);
  if (place === "folder") jobctl.push("--attempt", `${attempt}`);
  const events = [...jobctl, "**/*tfevents*", "--to", `tb/${job.id}`, "--force"];
  return (
    <>
      <p>
        The job&apos;s node keeps {count(files, "file")} ({bytes(size_bytes)}): {paths.join(", ")}
        {files > paths.length && ` and ${count(files - paths.length, "other")}`}
      </p>
      <Snippet text={asJobctl({ path: "", jobctl })} />
      {paths.some((path) => /tfevents[^/]*$/.test(path)) && (
        <Snippet text={`${asJobctl({ path: "", jobctl: events })} && tensorboard --logdir tb`} />
      )}
    </>
  );
}

export function LeftFiles({ job }: { job: JobDetail }) {
  const { left_files = [], skipped_caches = [] } = job;
  if (!left_files.length && !skipped_caches.length) return null;
  const caches = new Set(skipped_caches.map((each) => `${each.path} (${bytes(each.size_bytes)})`));
  return (
    <div className="stack">
      {left_files.map((left) => (
        <Place key={`${left.task}/${left.attempt}/${left.place}`} job={job} left={left} />
      ))}
      {caches.size > 0 && (
        <p>The job&apos;s node didn&apos;t keep these caches: {[...caches].join(", ")}</p>
      )}
    </div>
  );
}
