// The items that take space on a node's disks.

import { Action, IRREVERSIBLE } from "@/components/action";
import { Meter } from "@/components/chart";
import { Empty, Loaded } from "@/components/feedback";
import { KeptMark } from "@/components/job/kept-mark";
import { Link, Linked } from "@/components/link";
import { Facts } from "@/components/page";
import { actionColumn, Table, timeColumn } from "@/components/table";
import { Cut, prose } from "@/components/text";
import { pageOf } from "@/lib/address";
import { json } from "@/lib/api";
import { verb } from "@/lib/command";
import { bytes, count, displayName, gib, sentence, shortId, UNKNOWN } from "@/lib/format";
import { useApi } from "@/lib/queries";
import type { DiskItemView, DiskReport } from "@/lib/schema";
import { useMissingScope } from "@/lib/session";

const NAMED_AFTER_JOBS = ["checkpoint", "folder"];
const DELETED_BY_NAME = [...NAMED_AFTER_JOBS, "volume", "image", "cache"];

/** Return an item's name for people, and the job that the item belongs to. */
function useItemName({ kind, name }: DiskItemView) {
  const enabled = NAMED_AFTER_JOBS.includes(kind);
  const found = useApi("/jobs", { id_prefix: name, limit: 1 }, { enabled, live: false });
  const job = found.data?.items[0];
  return { job, text: job ? `${displayName(job)} ${shortId(job.id)}` : name };
}

function ItemName({ item }: { item: DiskItemView }) {
  const { job, text } = useItemName(item);
  if (!job) return <Cut text={text} />;
  return (
    <Link href={pageOf("job", job.id)} aria-label={text}>
      <Cut text={text} />
    </Link>
  );
}

function Problems({ problems }: DiskReport) {
  return problems.map((problem) => (
    <div key={problem} className="notice ask">
      <p>{prose(sentence(problem))}</p>
    </div>
  ));
}

function DeleteItem({ node, item }: { node: string; item: DiskItemView }) {
  const { kind, name, size_bytes, in_use_by, is_kept } = item;
  const { text } = useItemName(item);
  if (in_use_by || !DELETED_BY_NAME.includes(kind)) return null;
  return (
    <Action
      label="Delete"
      destructive
      title={`Delete ${kind} ${text}`}
      note={kind === "checkpoint" ? "You won't be able to resume the job." : IRREVERSIBLE}
      context={is_kept && <p className="ask">Its job is kept. This deletes the {kind} anyway.</p>}
      scopes={["admin"]}
      command={() => ({
        ...verb("node", "prune", node, `--${kind}`, name, ...(is_kept ? ["--even-if-kept"] : [])),
        ...json({ [`${kind}s`]: [name], even_if_kept: is_kept || undefined }),
      })}
      report={(pruned: DiskReport) => (
        <>
          {pruned.items.length > 0 && <p>Deleted {bytes(size_bytes)}.</p>}
          <Problems {...pruned} />
        </>
      )}
    />
  );
}

function Contents({ node, report }: { node: string; report: DiskReport }) {
  const meters = report.disks.map(({ name, total_bytes, free_bytes }) => [
    sentence(`${name} disk`),
    <Meter used={total_bytes - free_bytes} total={total_bytes} format={gib} />,
  ]);
  return (
    <div className="stack">
      <Facts facts={Object.fromEntries(meters)} />
      <Problems {...report} />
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
            cell: (item) => <Linked text={item.in_use_by ?? UNKNOWN} kind="job" />,
          },
          { title: "Size", width: 88, right: true, cell: (item) => bytes(item.size_bytes) },
          { ...timeColumn<DiskItemView>("Last used", (item) => item.used_at), minor: true },
          actionColumn((item) => <DeleteItem node={node} item={item} />, 80),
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
  if (missing) return <Empty>You need the {missing} scope to see a node's disks.</Empty>;
  return (
    <Loaded source={source} what="the disks">
      {(report) => <Contents node={id} report={report} />}
    </Loaded>
  );
}
