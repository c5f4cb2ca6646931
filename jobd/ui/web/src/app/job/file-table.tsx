import type { ReactNode } from "react";
import { Download } from "@/components/download";
import { Viewer, type Access } from "@/components/preview/viewer";
import { actionColumn, ListTable } from "@/components/table";
import { Cut } from "@/components/text";
import { pushParams, setParams } from "@/lib/address";
import { bytes } from "@/lib/format";
import type { List } from "@/lib/queries";
import type { JobFileView } from "@/lib/schema";

/** This puts `epoch-2.png` before `epoch-10.png`. */
const { compare } = new Intl.Collator("en", { numeric: true });

function Path({ path, type, target }: JobFileView) {
  if (type === "link") return <Cut text={`${path} → ${target || "a missing file"}`} />;
  const open = () => (type === "folder" ? pushParams({ folder: path }) : setParams({ file: path }));
  return (
    <button className="plain link" aria-label={path} onClick={open}>
      <Cut text={type === "folder" ? `${path}/` : path} />
    </button>
  );
}

type Props = Access & { list: List<JobFileView>; empty?: ReactNode };

/** Files that you can view and download. */
export function FileTable({ list, empty = null, ...access }: Props) {
  const data = list.data?.toSorted((a, b) => compare(a.path, b.path));
  const download = ({ type, path, size_bytes }: JobFileView) =>
    type === "file" &&
    size_bytes <= access.downloadBytes && (
      <Download key={path} name={path.replace(/^.*\//, "")} path={access.routeOf(path)} />
    );
  return (
    <>
      <ListTable<JobFileView>
        label="Files"
        list={{ ...list, data }}
        keyOf={(file) => file.path}
        empty={empty}
        columns={[
          { title: "Path", cell: (file) => <Path {...file} /> },
          {
            title: "Size",
            width: 88,
            right: true,
            cell: (file) => (file.type === "file" ? bytes(file.size_bytes) : file.type),
          },
          actionColumn(download, 112),
        ]}
      />
      <Viewer
        files={data?.filter(({ type }) => type === "file") ?? []}
        loadMore={list.loadMore}
        action={download}
        {...access}
      />
    </>
  );
}
