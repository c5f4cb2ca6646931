// A job's artifacts, or its working directory while it runs.

import { Empty, Loaded } from "@/components/feedback";
import { Choice } from "@/components/filters";
import { Snippet, Terms } from "@/components/text";
import { useParams } from "@/lib/address";
import { url } from "@/lib/api";
import { asJobctl } from "@/lib/command";
import { bytes, count } from "@/lib/format";
import { rowsOf, useApi, useList, useWholeList } from "@/lib/queries";
import type { JobDetail, ResultView } from "@/lib/schema";
import {
  DOWNLOAD_BYTES,
  DownloadArchive,
  DownloadCommand,
  fitsBrowser,
  type Place,
} from "./download-command";
import { FileTable } from "./file-table";
import { hasLiveFolder, LiveFolder } from "./live-folder";

export const hasFiles = (job: JobDetail) => Boolean(job.spec.artifacts) || hasLiveFolder(job);

function Artifacts({ place }: { place: Place }) {
  const list = useList("/jobs/{id}/files", place, { live: false });
  const files = rowsOf(list, (rows) => rows.filter((row) => row.type !== "folder"));
  return (
    <FileTable
      list={{ ...files, loadMore: list.loadMore }}
      routeOf={(path) => url("/jobs/{id}/files/{path}", { ...place, path })}
      downloadBytes={DOWNLOAD_BYTES}
      command={(file) => <DownloadCommand place={place} size={file.size_bytes} path={file.path} />}
    />
  );
}

function TaskFiles({ job, record }: { job: JobDetail; record: ResultView }) {
  const { task, files, size_bytes, unmatched, skipped = [] } = record;
  const place = { id: job.id, task };
  return (
    <>
      <div className="row spread">
        <span className="mute">
          {count(files, "file")}, {bytes(size_bytes)}
        </span>
        {files > 0 && fitsBrowser(record) && (
          <DownloadArchive job={job} record={record} label="Download all" />
        )}
      </div>
      {unmatched.length + skipped.length > 0 && (
        <div className="notice ask">
          {unmatched.length > 0 && <p>No file matched: {unmatched.join(", ")}</p>}
          {skipped.length > 0 && <p>Not kept: {skipped.join(", ")}</p>}
        </div>
      )}
      <Artifacts key={record.set} place={place} />
      {files > 0 && <DownloadCommand place={place} size={size_bytes} />}
    </>
  );
}

function KeptFolder({ id }: { id: string }) {
  const folder = useApi("/jobs/{id}/folders", { id }, { live: false }).data?.items.at(-1);
  if (!folder) return null;
  return (
    <>
      <p>
        The node keeps the job&apos;s working directory{" "}
        <Terms terms={folder.terms} until={folder.expires_at} />. To download it:
      </p>
      <Snippet text={asJobctl({ path: "", jobctl: ["job", "download", id, "--folder"] })} />
    </>
  );
}

function ChosenTask({ job, records }: { job: JobDetail; records: ResultView[] }) {
  const isLive = hasLiveFolder(job);
  const indexes = isLive ? [...Array(job.tasks).keys()] : records.map(({ task }) => task);
  const params = useParams();
  const task = Number(params.task ?? indexes[0]);
  const record = records.find((each) => each.task === task);
  const tasks = indexes.map((index) => [index, `Task ${index}`]);
  const showsFolder = isLive && (!record || params.source === "folder");
  return (
    <div className="stack">
      {job.tasks > 1 && tasks.length > 0 && (
        <div>
          <Choice name="task" label="Task" options={Object.fromEntries(tasks)} />
        </div>
      )}
      {isLive && record && (
        <div>
          <Choice
            name="source"
            label="Source"
            options={{
              artifacts: `Artifacts of attempt ${record.attempt}`,
              folder: "Working directory",
            }}
          />
        </div>
      )}
      {showsFolder ? (
        <LiveFolder place={{ id: job.id, task }} />
      ) : record ? (
        <TaskFiles job={job} record={record} />
      ) : (
        <Empty>
          {job.finished_at
            ? "There are no files. Either none were collected, or they have expired."
            : "There are no files yet. They are collected when the attempt ends."}
        </Empty>
      )}
      {job.finished_at && !job.left_files?.length && <KeptFolder id={job.id} />}
    </div>
  );
}

export function Files({ job }: { job: JobDetail }) {
  const records = useWholeList("/jobs/{id}/results", { id: job.id });
  return (
    <Loaded source={records} what="the files">
      {(all) => <ChosenTask job={job} records={all} />}
    </Loaded>
  );
}
