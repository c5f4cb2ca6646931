// The differences between two definitions of a pipeline.

import { structuredPatch } from "diff";
import { useMemo } from "react";
import { Loaded } from "../feedback";
import { useApi } from "@/lib/queries";
import type { RunView } from "@/lib/schema";
import { toYaml } from "@/lib/yaml";

const COLOURS: Record<string, string> = { "+": "good", "-": "bad" };

export const useDefinition = (id?: string) =>
  useApi("/runs/{id}/definition", { id }, { live: false, enabled: !!id });

export function Difference({ before, after }: { before: unknown; after: unknown }) {
  const hunks = useMemo(
    () => structuredPatch("", "", toYaml(before), toYaml(after), "", "", { timeout: 500 })?.hunks,
    [before, after],
  );
  if (!hunks) return <p className="mute">The definitions differ in too many places to show.</p>;
  if (!hunks.length) return <p className="mute">The definition is the same.</p>;
  return (
    <div className="snippet">
      <pre tabIndex={0}>
        {hunks
          .flatMap(({ lines }, i) => (i ? ["…", ...lines] : lines))
          .map((line, i) => (
            <div key={i} className={COLOURS[line.charAt(0)]}>
              {line}
            </div>
          ))}
      </pre>
    </div>
  );
}

/** How the pipeline has changed since a run. */
export function ChangesSince({ run }: { run: RunView }) {
  const old = useDefinition(run.id);
  const current = useApi("/pipelines/{name}", { name: run.pipeline }).data;
  return (
    <Loaded source={old} what="the definition">
      {({ spec }) => current && <Difference before={spec} after={current.spec} />}
    </Loaded>
  );
}
