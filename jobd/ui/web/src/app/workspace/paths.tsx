// Delete files and folders in a workspace.

import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { Action, IRREVERSIBLE } from "@/components/action";
import { Empty, Loaded } from "@/components/feedback";
import { Fields, initialValues } from "@/components/fields";
import { Subject } from "@/components/link";
import { Section } from "@/components/page";
import { actionColumn, ListTable } from "@/components/table";
import { Value } from "@/components/text";
import { json, send, url } from "@/lib/api";
import type { Command } from "@/lib/command";
import { bytes, count } from "@/lib/format";
import { rowsOf, useApi } from "@/lib/queries";
import type { DeletedPathsView, DiskReport, WorkspacePathView } from "@/lib/schema";
import { useMissingScope } from "@/lib/session";

interface Deletion {
  id: string;
  paths: string[];
  checkpoint: boolean;
}

const deleting = ({ id, paths, checkpoint }: Deletion, dry_run?: true): Command => ({
  method: "POST",
  path: url("/workspaces/{id}/prune", { id }),
  ...json({ paths, checkpoint, dry_run }),
  jobctl: ["workspace", "delete", id, ...(checkpoint ? ["--checkpoint"] : []), "--", ...paths],
});

/** The node's dry run. It is never repeated, because the paths are gone afterwards. */
function Plan(deletion: Deletion) {
  const plan = useQuery({
    queryKey: ["deletion", deletion],
    queryFn: () => send<DeletedPathsView>(deleting(deletion, true)),
    staleTime: "static",
  });
  return (
    <Loaded source={plan} what="the sizes">
      {({ paths, uncollected_job }) => (
        <>
          <ul>
            {paths.map(({ path, size_bytes }) => (
              <li key={path}>
                <code>{path}</code> ({bytes(size_bytes)})
              </li>
            ))}
          </ul>
          {uncollected_job && (
            <p className="ask">
              The artifacts of <Subject of={`job/${uncollected_job}`} /> were never collected, so
              they lose these files too.
            </p>
          )}
        </>
      )}
    </Loaded>
  );
}

function DeletePaths({
  label,
  onDone,
  ...deletion
}: Deletion & { label: string; onDone?: () => void }) {
  const place = deletion.checkpoint ? "workspace's checkpoint" : "workspace";
  return (
    <Action
      label={label}
      destructive
      title={`Delete ${count(deletion.paths.length, "path")} in the ${place}`}
      note={`Your local files stay. ${IRREVERSIBLE}`}
      context={<Plan {...deletion} />}
      scopes={["write"]}
      command={() => deleting(deletion)}
      onDone={onDone}
      report={({ size_bytes }: DeletedPathsView) => (
        <p>The workspace now takes {bytes(size_bytes)}.</p>
      )}
    />
  );
}

export function LargestPaths({ id, node }: { id: string; node: string }) {
  const missing = useMissingScope(["admin"]);
  const disk = useApi("/nodes/{id}/disk", { id: node }, { enabled: !missing, live: false });
  if (missing) return <Empty>You need the {missing} scope to see the largest paths.</Empty>;
  const itemIn = (report?: DiskReport) => report?.items.find(({ name }) => name === id);
  const checkpoint = Boolean(itemIn(disk.data)?.are_in_checkpoint);
  return (
    <Section title={checkpoint ? "Largest paths in $JOBD_CHECKPOINT" : "Largest paths"}>
      <ListTable<WorkspacePathView>
        label="Largest paths"
        list={rowsOf(disk, (report) => itemIn(report)?.largest_paths ?? [])}
        keyOf={({ path }) => path}
        empty={<Empty>The node lists no paths.</Empty>}
        columns={[
          { title: "Path", cell: ({ path }) => <Value mono text={path} /> },
          { title: "Size", width: 88, right: true, cell: (row) => bytes(row.size_bytes) },
          actionColumn(
            ({ path }) => <DeletePaths label="Delete" paths={[path]} {...{ id, checkpoint }} />,
            80,
          ),
        ]}
      />
    </Section>
  );
}

const FIELDS = {
  text: {
    label: "Paths, one on each line",
    type: "growing",
    placeholder: "runs/old",
    help: "Write each file or folder in full, without a pattern.",
  },
  place: {
    label: "Place",
    options: { top: "The top of the workspace", checkpoint: "$JOBD_CHECKPOINT" },
  },
} as const;

export function NamedPaths({ id }: { id: string }) {
  const [values, setValues] = useState<Record<string, string>>(initialValues(FIELDS));
  const paths = (values.text ?? "").split("\n").filter((line) => line.trim());
  return (
    <Section title="Delete other paths">
      <div className="empty stack">
        <Fields fields={FIELDS} values={values} onChange={setValues} />
        <fieldset disabled={!paths.length}>
          <DeletePaths
            label="Delete paths"
            checkpoint={values.place === "checkpoint"}
            onDone={() => setValues({ ...values, text: "" })}
            {...{ id, paths }}
          />
        </fieldset>
      </div>
    </Section>
  );
}
