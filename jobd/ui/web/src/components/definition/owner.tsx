import type { DefinitionOwner } from "@/lib/schema";
import { Subject } from "../link";

function Source({ kind, name, file }: DefinitionOwner) {
  if (kind === "pipeline")
    return (
      <>
        a step of <Subject of={`pipeline/${name}`} />.
      </>
    );
  if (kind === "apply")
    return (
      <>
        {file ? <code>{file}</code> : "a file"}. The next <code>jobctl apply</code> undoes any
        changes that you save here.
      </>
    );
  return (
    <>
      the code of <Subject of={`${kind}/${name}`} />. To change it, edit that code and{" "}
      {kind === "app" ? "deploy" : "run"} it again.
    </>
  );
}

/** Warns that a definition has a source, which will overwrite an edit. */
export const Owner = (owner: DefinitionOwner) => (
  <div className="notice ask">
    <p>
      This definition comes from <Source {...owner} />
    </p>
  </div>
);
