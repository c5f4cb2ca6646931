// Which parts of a job are kept, where and until when, and the action that keeps them.

import type { ReactNode } from "react";
import { Action } from "@/components/action";
import { Facts } from "@/components/page";
import { Terms } from "@/components/text";
import { json, url } from "@/lib/api";
import { verb } from "@/lib/command";
import { displayName } from "@/lib/format";
import type { JobDetail } from "@/lib/schema";

const capitalized = (word: string) => word.charAt(0).toUpperCase() + word.slice(1);

function withOutput<Part extends { kind: string }>(parts: Part[] = [], output?: Part | null) {
  return output ? [{ ...output, kind: "output" }, ...parts] : parts;
}

export function deletedFacts(job: JobDetail) {
  const parts = withOutput(job.deleted, job.output_deleted);
  const facts = parts.map(({ kind, detail }) => [`${capitalized(kind)} deleted`, detail] as const);
  return Object.fromEntries(facts);
}

export function Retention({ job }: { job: JobDetail }) {
  const facts: Record<string, ReactNode> = {};
  for (const part of withOutput(job.kept, job.output_kept))
    facts[`${capitalized(part.kind)} kept`] = <Terms {...part} />;
  return <Facts facts={{ ...facts, "Kept within": job.result_limits?.join("; ") }} />;
}

export function Keep({ job }: { job: JobDetail }) {
  const { id } = job;
  if (job.is_kept)
    return (
      <Action
        label="Stop keeping"
        title={`Stop keeping ${displayName(job)}`}
        note="The usual ages and limits apply again, so JobD may delete the job's files at once."
        scopes={["write"]}
        command={() => ({
          method: "DELETE",
          path: url("/jobs/{id}/keep", { id }),
          jobctl: ["job", "keep", id, "--undo"],
        })}
      />
    );
  if (job.archived && !job.kept?.length) return null;
  return (
    <Action
      label="Keep"
      title={`Keep ${displayName(job)}`}
      note={
        job.spec.workspace
          ? "The job stays with its artifacts and logs, even if a disk runs short. Its other files belong to the workspace, where later runs can change them."
          : "The job stays with its artifacts, folders, checkpoints and logs, even if a disk runs short."
      }
      scopes={["write"]}
      fields={{
        duration: {
          label: "Duration",
          help: "Such as 90d. Leave it empty to keep the job for good.",
        },
      }}
      command={({ duration }) => ({
        ...verb("job", "keep", id, ...(duration ? [duration] : [])),
        ...json({ duration: duration || undefined }),
      })}
    />
  );
}
