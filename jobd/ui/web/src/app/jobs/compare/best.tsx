// The run that leads a comparison, and the files that hold its model.

import { DownloadArchive, DownloadCommand, fitsBrowser } from "@/app/job/download-command";
import { LeftFiles } from "@/app/job/left-files";
import { hasCheckpoint } from "@/components/job/run-again";
import { Link } from "@/components/link";
import { pageOf } from "@/lib/address";
import { figure, pairs } from "@/lib/format";
import { useApi, useWholeList } from "@/lib/queries";
import type { ComparedJob } from "@/lib/schema";
import { nameOf } from "./runs";

/** A model is among the artifacts, in the checkpoint, or among the files that stayed on the node. */
function Model({ id, task }: { id: string; task: number }) {
  const job = useApi("/jobs/{id}", { id }).data;
  const records = useWholeList("/jobs/{id}/results", { id }).data;
  if (!job?.finished_at || !records) return null;
  const record = records.find((each) => each.task === task && each.files > 0);
  if (record && fitsBrowser(record))
    return <DownloadArchive job={job} record={record} label="Download its files" main />;
  if (record) return <DownloadCommand place={{ id, task }} size={record.size_bytes} />;
  if (hasCheckpoint(job))
    return <Link href={pageOf("job", id, { task, tab: "checkpoint" })}>Open its checkpoint</Link>;
  return <LeftFiles job={job} />;
}

export function Best({ row, metric }: { row: ComparedJob; metric: string }) {
  const { id, task, parameters, results, state, mark } = row;
  return (
    <div className={`notice row spread ${mark === "best" ? "good" : ""}`}>
      <p>
        {mark === "best" ? "The best run" : `The run with the ${mark} ${metric}`}
        {state === "running" && " so far"} is{" "}
        <Link href={pageOf("job", id, { task })}>{pairs(parameters) || nameOf(row)}</Link>, with{" "}
        {metric} <strong>{figure(results[metric])}</strong>.
      </p>
      <Model id={id} task={task ?? 0} />
    </div>
  );
}
