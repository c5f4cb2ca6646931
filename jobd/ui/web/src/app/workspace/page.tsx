"use client";

import { Link, Subject } from "@/components/link";
import { Facts, ObjectPage, Page } from "@/components/page";
import { Id, Time } from "@/components/text";
import { DeleteWorkspace, folderOf, lastRunOf, nodeOf } from "@/components/workspace";
import { pageOf, useParams } from "@/lib/address";
import { bytes } from "@/lib/format";
import { useApi } from "@/lib/queries";
import type { WorkspaceView } from "@/lib/schema";
import { LargestPaths, NamedPaths } from "./paths";

function Contents({ workspace }: { workspace: WorkspaceView }) {
  const { id, runs, size_bytes, used_at } = workspace;
  const nodes = useApi("/nodes").data?.items;
  const node = workspace.lost ? undefined : nodes?.find(({ name }) => name === workspace.node);
  return (
    <Page
      title={folderOf(workspace)}
      summary="A workspace"
      actions={<DeleteWorkspace workspace={workspace} goTo={() => "/workspaces"} />}
    >
      <Facts
        facts={{
          Id: <Id id={id} />,
          Node: node ? (
            <Link href={pageOf("node", node.id, { tab: "disk" })}>{nodeOf(workspace)}</Link>
          ) : (
            nodeOf(workspace)
          ),
          "Last measured size": bytes(size_bytes),
          "Last run": lastRunOf(workspace),
          "Last used": <Time at={used_at} />,
          "Unfinished runs": runs.length > 0 && (
            <span className="row">
              {runs.map((run) => (
                <Subject key={run} of={`job/${run}`} />
              ))}
            </span>
          ),
        }}
      />
      {node && !workspace.away && (
        <>
          <LargestPaths key={`${runs.length} ${size_bytes}`} id={id} node={node.id} />
          <NamedPaths id={id} />
        </>
      )}
    </Page>
  );
}

export default function Workspace() {
  return (
    <ObjectPage noun="Workspace" source={useApi("/workspaces/{id}", { id: useParams().id })}>
      {(workspace) => <Contents workspace={workspace} />}
    </ObjectPage>
  );
}
