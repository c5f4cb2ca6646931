// The action that frees the space of an item on a node's disk.

import { Action, ButtonTo, IRREVERSIBLE } from "@/components/action";
import { useJobName } from "@/components/job/job-link";
import { prose } from "@/components/text";
import { pageOf } from "@/lib/address";
import { json } from "@/lib/api";
import { remove, verb } from "@/lib/command";
import { bytes, sentence } from "@/lib/format";
import type { DiskItemView, DiskReport } from "@/lib/schema";

const GONE_WITH_JOBS = ["artifacts", "inputs"];
const LEFT_BY_JOBS = ["checkpoint", "folder"];
const DELETED_BY_NAME = ["volume", "image", "cache"];

export const isOfJob = ({ kind }: DiskItemView) =>
  GONE_WITH_JOBS.includes(kind) || LEFT_BY_JOBS.includes(kind);

export const nameOf = (item: DiskItemView) => item.display_name ?? item.name;

export function Problems({ problems }: DiskReport) {
  return problems.map((problem) => (
    <div key={problem} className="notice ask">
      <p>{prose(problem)}</p>
    </div>
  ));
}

function reportOf(pruned: DiskReport) {
  const size = pruned.items.reduce((sum, item) => sum + item.size_bytes, 0);
  return (
    <>
      <p>Deleted {pruned.items.length ? bytes(size) : "nothing"}.</p>
      <Problems {...pruned} />
    </>
  );
}

interface Props {
  node: string;
  item: DiskItemView;
}

function DeleteItem({ node, item, text }: Props & { text: string }) {
  const { kind, name, is_kept } = item;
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
      report={reportOf}
    />
  );
}

function DeleteOfJob({ node, item }: Props) {
  const { kind, name: id, is_kept } = item;
  const text = useJobName(id, item.job_name) ?? id;
  if (LEFT_BY_JOBS.includes(kind)) return <DeleteItem node={node} item={item} text={text} />;
  return (
    <Action
      label="Delete job"
      destructive
      title={`Delete ${is_kept ? "kept job" : "job"} ${text}`}
      note={`This deletes the job with its logs, artifacts and checkpoints. Files that other jobs use stay. ${IRREVERSIBLE}`}
      scopes={["write"]}
      command={() => remove("job", id)}
    />
  );
}

/** The node deletes these items only together, so the dialog names them all. */
function Prune({ node, items }: { node: string; items: DiskItemView[] }) {
  const going = items.filter(({ spare, in_use_by }) => spare && !in_use_by);
  return (
    <Action
      label="Prune"
      destructive
      title="Delete everything that is unused and can be recreated"
      context={
        <ul>
          {going.map((item) => (
            <li key={`${item.kind}/${item.name}`}>
              {sentence(item.kind)}: {nameOf(item)} ({bytes(item.size_bytes)})
            </li>
          ))}
        </ul>
      }
      scopes={["admin"]}
      command={() => ({ ...verb("node", "prune", node), ...json({}) })}
      report={reportOf}
    />
  );
}

export function ItemAction({ node, item, items }: Props & { items: DiskItemView[] }) {
  if (item.in_use_by) return null;
  if (isOfJob(item)) return <DeleteOfJob node={node} item={item} />;
  if (DELETED_BY_NAME.includes(item.kind))
    return <DeleteItem node={node} item={item} text={item.name} />;
  if (item.spare) return <Prune node={node} items={items} />;
  // The node gives no advice for an outdated copy, which no deletion of paths would reach.
  if (item.kind !== "workspace" || !item.how_to_free) return null;
  return (
    <ButtonTo href={pageOf("workspace", item.name)} scopes={["read"]}>
      Free space
    </ButtonTo>
  );
}
