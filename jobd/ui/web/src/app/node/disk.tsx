// The items that take space on a node's disks.

import { useEffect } from "react";
import { Meter } from "@/components/chart";
import { Empty, Loaded } from "@/components/feedback";
import { JobLink } from "@/components/job/job-link";
import { KeptMark } from "@/components/job/kept-mark";
import { Link, Linked } from "@/components/link";
import { Facts } from "@/components/page";
import { actionColumn, Table, timeColumn } from "@/components/table";
import { Cut, prose } from "@/components/text";
import { pageOf } from "@/lib/address";
import { bytes, count, gib, sentence, UNKNOWN } from "@/lib/format";
import { useApi } from "@/lib/queries";
import type { DiskItemView, DiskReport } from "@/lib/schema";
import { useMissingScope } from "@/lib/session";
import { isOfJob, ItemAction, nameOf, Problems } from "./disk-actions";

const COUNTDOWN_MS = 60_000;

function pageOfOwner({ kind, name, display_name }: DiskItemView) {
  // A workspace that the cluster has forgotten has neither a name nor a page.
  if (kind === "workspace") return display_name && pageOf("workspace", name);
  return kind === "push" && "/datasets";
}

function ItemName({ item }: { item: DiskItemView }) {
  if (isOfJob(item)) return <JobLink id={item.name} name={item.job_name} />;
  const [text, href] = [nameOf(item), pageOfOwner(item)];
  if (!href) return <Cut text={text} isProse={Boolean(item.display_name)} />;
  return (
    <Link href={href} aria-label={text}>
      <Cut text={text} />
    </Link>
  );
}

/** Return the node's sentence about the files that it can't delete yet. */
const countdownIn = (report?: DiskReport) =>
  report?.items.find(({ kind, how_to_free }) => kind === "files" && how_to_free)?.how_to_free;

function Contents({ node, report }: { node: string; report: DiskReport }) {
  const meters = report.disks.map(({ name, total_bytes, free_bytes }) => [
    sentence(`${name} disk`),
    <Meter used={total_bytes - free_bytes} total={total_bytes} format={gib} />,
  ]);
  const countdown = countdownIn(report);
  return (
    <div className="stack">
      <Facts facts={Object.fromEntries(meters)} />
      <Problems {...report} />
      {countdown && (
        <div className="notice">
          <p>{prose(countdown)}.</p>
        </div>
      )}
      <Table<DiskItemView>
        label="Disk contents"
        rows={report.items}
        keyOf={({ kind, name }) => `${kind}/${name}`}
        columns={[
          { title: "Name", cell: (item) => <ItemName item={item} /> },
          {
            title: "Kind",
            width: 144,
            under: "Name",
            cell: (item) => (
              <>
                <KeptMark job={item} />
                {item.kind}
              </>
            ),
          },
          {
            title: "In use by",
            minor: true,
            cell: (item) =>
              item.in_use_by ? <Linked text={item.in_use_by} kind="job" /> : UNKNOWN,
          },
          { title: "Size", width: 88, right: true, cell: (item) => bytes(item.size_bytes) },
          { ...timeColumn<DiskItemView>("Last used", (item) => item.used_at), minor: true },
          actionColumn((item) => <ItemAction node={node} item={item} items={report.items} />, 104),
        ]}
      />
      {report.omitted > 0 && (
        <p className="mute">This list leaves out {count(report.omitted, "smaller item")}.</p>
      )}
    </div>
  );
}

export function Disk({ id }: { id: string }) {
  const missing = useMissingScope(["admin"]);
  // The node measures its directories for each request.
  const source = useApi("/nodes/{id}/disk", { id }, { enabled: !missing, live: false });
  useEffect(() => {
    if (!countdownIn(source.data)) return;
    const timer = setInterval(() => source.refetch(), COUNTDOWN_MS);
    return () => clearInterval(timer);
  }, [source.data]);
  if (missing) return <Empty>You need the {missing} scope to see a node's disks.</Empty>;
  return (
    <Loaded source={source} what="the disks">
      {(report) => <Contents node={id} report={report} />}
    </Loaded>
  );
}
