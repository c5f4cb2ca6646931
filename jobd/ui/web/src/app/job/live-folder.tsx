// The working directory of a running job. Each read starts a command in the job, so none is polled.

import { Empty } from "@/components/feedback";
import { Snippet } from "@/components/text";
import { pushParams, useParams } from "@/lib/address";
import { url } from "@/lib/api";
import { asJobctl } from "@/lib/command";
import { WHOLE_BYTES } from "@/lib/preview";
import { rowsOf, useApi } from "@/lib/queries";
import type { JobDetail } from "@/lib/schema";
import { useMissingScope } from "@/lib/session";
import type { Place } from "./download-command";
import { FileTable } from "./file-table";

export const hasLiveFolder = (job: JobDetail) =>
  job.state === "running" && !job.pool && ["command", "python", "container"].includes(job.type);

function CopyCommand({ id, task, path }: Place & { path: string }) {
  const jobctl = ["job", "download", id, "--task", `${task}`, "--folder", `./${path}`];
  return <Snippet text={asJobctl({ path: "", jobctl })} />;
}

export function LiveFolder({ place }: { place: Place }) {
  const { folder } = useParams();
  const missing = useMissingScope(["run"]);
  const source = useApi(
    "/jobs/{id}/live/folder",
    { ...place, path: folder },
    { live: false, enabled: !missing },
  );
  if (missing)
    return <Empty>You need the {missing} scope to read the files of a running job.</Empty>;
  return (
    <>
      <div className="row spread">
        <span className="mute">
          The job is still running, so these files may change.
          {source.data?.truncated && ` Only ${source.data.entries.length} of them are listed.`}
        </span>
        <div className="row">
          {folder && (
            <button onClick={() => pushParams({ folder: folder.replace(/\/?[^/]*$/, "") })}>
              Go up
            </button>
          )}
          <button onClick={() => source.refetch()}>Refresh</button>
        </div>
      </div>
      <FileTable
        list={rowsOf(source, ({ entries }) => entries)}
        empty={<Empty>This folder is empty.</Empty>}
        routeOf={(path, head) => url("/jobs/{id}/live/file", { ...place, path, head })}
        downloadBytes={WHOLE_BYTES}
        command={({ path }) => <CopyCommand {...place} path={path} />}
      />
    </>
  );
}
