// A dialog that shows the files of a list in turn. The open file's path is in the page's address.

import { useEffect, useState, type ReactNode } from "react";
import { setParams, useParams } from "@/lib/address";
import { readPreview, type RouteOf } from "@/lib/preview";
import { useRead } from "@/lib/queries";
import type { JobFileView } from "@/lib/schema";
import { Dialog } from "../dialog";
import { Loaded } from "../feedback";
import { Content } from "./content";
import { Stepper } from "./stepper";

const STEPS: Partial<Record<string, number>> = { ArrowLeft: -1, ArrowRight: 1 };

export interface Access {
  routeOf: RouteOf;
  /** A larger file is downloaded with the `command`. */
  downloadBytes: number;
  command: (file: JobFileView) => ReactNode;
}

interface Props extends Access {
  files: JobFileView[];
  loadMore?: () => unknown;
  action: (file: JobFileView) => ReactNode;
}

function FilePreview({ file, routeOf }: { file: JobFileView; routeOf: RouteOf }) {
  const [asSource, setAsSource] = useState(false);
  const read = () => readPreview(routeOf, file.path, file.size_bytes);
  const source = useRead(["preview", routeOf(file.path)], read, { live: false });
  return (
    <Loaded source={source} what="the file">
      {(preview) => (
        <>
          <Content
            preview={asSource && "text" in preview ? { ...preview, kind: "text" } : preview}
            path={file.path}
            routeOf={routeOf}
          />
          {["table", "markdown"].includes(preview.kind) && (
            <div>
              <button onClick={() => setAsSource(!asSource)}>
                {asSource ? "Show preview" : "Show source"}
              </button>
            </div>
          )}
        </>
      )}
    </Loaded>
  );
}

export function Viewer({ files, loadMore, action, routeOf, downloadBytes, command }: Props) {
  const opened = useParams().file;
  const index = files.findIndex(({ path }) => path === opened);
  const file = files[index];
  const show = (at: number) => files[at] && setParams({ file: files[at].path });
  const close = () => setParams({ file: undefined });
  const needsMore = opened && (!file || index === files.length - 1);
  useEffect(() => void (needsMore && loadMore?.()), [needsMore, loadMore, files.length]);
  useEffect(() => {
    function press({ key, target, altKey, metaKey }: KeyboardEvent) {
      const isTaken =
        altKey || metaKey || (target as Element).matches("audio, input, [tabindex='0']");
      if (file && STEPS[key] && !isTaken) show(index + STEPS[key]);
    }
    document.addEventListener("keydown", press);
    return () => document.removeEventListener("keydown", press);
  });
  if (!file) return null;
  return (
    <Dialog label={file.path} onClose={close}>
      <div className="row spread">
        <h2>{file.path}</h2>
        <div className="row">
          {action(file)}
          <button onClick={close}>Close</button>
        </div>
      </div>
      <Stepper
        noun="file"
        index={index}
        total={files.length}
        hasMore={Boolean(loadMore)}
        onChange={show}
      />
      <div className="preview">
        <FilePreview key={file.path} file={file} routeOf={routeOf} />
        {file.size_bytes > downloadBytes && command(file)}
      </div>
    </Dialog>
  );
}
