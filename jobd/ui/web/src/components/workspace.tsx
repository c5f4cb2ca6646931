// The parts that the list of workspaces shares with a workspace's page.

import { url } from "@/lib/api";
import { bytes, shortId, UNKNOWN } from "@/lib/format";
import type { WorkspaceView } from "@/lib/schema";
import { Action } from "./action";
import { JobLink } from "./job/job-link";
import { Facts } from "./page";

export const folderOf = ({ id, folder }: WorkspaceView) => folder || `Workspace ${shortId(id)}`;

export function nodeOf({ node, lost, away }: WorkspaceView) {
  if (!node) return UNKNOWN;
  if (lost) return `${node} (removed)`;
  return away ? `${node} (away)` : node;
}

export const lastRunOf = ({ last_job }: WorkspaceView) =>
  last_job ? <JobLink id={last_job} /> : UNKNOWN;

export function DeleteWorkspace({
  workspace,
  goTo,
}: {
  workspace: WorkspaceView;
  goTo?: () => string;
}) {
  const { id, size_bytes } = workspace;
  return (
    <Action
      label="Delete"
      destructive
      title="Delete the workspace with all of its files"
      note="This includes the checkpoints and files that kept jobs have written there. Your local files and the artifacts of its jobs stay. This can't be undone."
      context={
        <Facts
          facts={{
            Folder: folderOf(workspace),
            Node: nodeOf(workspace),
            "Last measured size": bytes(size_bytes),
          }}
        />
      }
      scopes={["write"]}
      command={() => ({
        method: "DELETE",
        path: url("/workspaces/{id}", { id }),
        jobctl: ["workspace", "delete", id, "--all"],
      })}
      goTo={goTo}
    />
  );
}
