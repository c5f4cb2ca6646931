// Actions that move a group's offsets. Each shows a dry run first.

import { Action } from "@/components/action";
import { Loaded } from "@/components/feedback";
import { Section } from "@/components/page";
import { Table } from "@/components/table";
import { json, send, url } from "@/lib/api";
import type { Command } from "@/lib/command";
import { useDebounced } from "@/lib/debounce";
import { number, UNKNOWN } from "@/lib/format";
import { parseJson } from "@/lib/json";
import { useRead } from "@/lib/queries";
import type { CursorMove, GroupDetail, GroupMoved } from "@/lib/schema";

const OFFSETS = /^\d+=\d+(,\d+=\d+)*$/;
const CHOICES =
  "Enter earliest, latest, a time such as 2026-12-01T09:00:00Z, a duration such as 10m, or offsets by partition such as 0=17, 1=4.";

export const pathOf = ({ topic, name }: GroupDetail, action = "") =>
  url(`/streams/{topic}/groups/{name}${action}`, { topic, name });

function effect({ before, after }: CursorMove) {
  if (before === null) return UNKNOWN;
  if (after === before) return "no change";
  return `${after > before ? "skips" : "repeats"} ${number(Math.abs(after - before))}`;
}

function DryRun({ command }: { command: Command }) {
  const body = useDebounced(command.body ?? "");
  const call = { ...command, ...json({ ...parseJson<object>(body), dry_run: true }) };
  const moved = useRead(["dry run", call.path, body], () => send<GroupMoved>(call), {
    live: false,
  });
  return (
    <Section title="Dry run">
      <Loaded source={moved} what="the dry run">
        {({ partitions }) => (
          <Table<CursorMove>
            label="Offsets"
            rows={partitions}
            keyOf={(row) => row.partition}
            columns={[
              { title: "Partition", width: 72, cell: (row) => row.partition },
              { title: "Current offset", right: true, cell: (row) => row.before ?? UNKNOWN },
              { title: "New offset", right: true, cell: (row) => row.after },
              { title: "Effect", width: 128, right: true, cell: effect },
            ]}
          />
        )}
      </Loaded>
    </Section>
  );
}

/** Offsets are a mapping in the API. The node reads every other text itself. */
function startOf(to: string) {
  if (!OFFSETS.test(to)) return to;
  return Object.fromEntries(to.split(",").map((pair) => pair.split("=").map(Number)));
}

export function Reset({ group }: { group: GroupDetail }) {
  function command(values: { to: string }): Command {
    const to = values.to.trim().replace(/\s*([=,])\s*/g, "$1");
    return {
      method: "PUT",
      path: pathOf(group),
      ...json({ start_from: startOf(to) }),
      jobctl: ["stream", "reset", group.topic, group.name, "--to", to],
    };
  }
  return (
    <Action
      label="Reset"
      title={`Reset group ${group.name}`}
      note={CHOICES}
      main
      scopes={["write"]}
      fields={{ to: { label: "Reset to", initial: "earliest", required: true } }}
      command={command}
      preview={(values) => <DryRun command={command(values)} />}
    />
  );
}

export function Skip({ group, partition }: { group: GroupDetail; partition: number }) {
  const command = ({ count }: { count: string }): Command => ({
    method: "POST",
    path: pathOf(group, "/skip"),
    ...json({ partition, count: Number(count) }),
    jobctl: [
      "stream",
      "skip",
      group.topic,
      group.name,
      "--partition",
      `${partition}`,
      "--count",
      count,
    ],
  });
  return (
    <Action
      label="Skip"
      destructive
      title={`Skip records in partition ${partition}`}
      note={`The group ${group.name} will not process these records.`}
      scopes={["write"]}
      fields={{
        count: { label: "Number of records", type: "number", initial: "1", required: true },
      }}
      command={command}
      preview={(values) => <DryRun command={command(values)} />}
    />
  );
}
