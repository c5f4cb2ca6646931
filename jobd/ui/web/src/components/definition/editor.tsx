// The editor of a pipeline, a schedule, a trigger or a hook.

import type { ReactNode } from "react";
import { parseDocument } from "yaml";
import { pageOf, type Kind } from "@/lib/address";
import { conditional, putSpec, replaceDefinition } from "@/lib/command";
import { useDraft, type Draft } from "@/lib/draft";
import { useApi } from "@/lib/queries";
import { definedBy } from "@/lib/spec-trigger";
import { CommandForm } from "../action";
import { DraftStatus, Editor, useCheck } from "../editor";
import { Loaded } from "../feedback";

interface Props<Checked> {
  kind: Kind;
  source: string;
  /** Without it the definition is new, and named by its text. */
  existing?: { name: string; revision: number };
  /** A route that checks the text, how to show its answer, and a form that edits the text. */
  check?: {
    path: string;
    show: (checked: Checked) => ReactNode;
    form?: (draft: Draft) => ReactNode;
  };
}

export function Definition<Checked>({ kind, source, existing, check }: Props<Checked>) {
  const draft = useDraft(
    existing ? `${kind} ${existing.name}` : `a new ${kind}`,
    source,
    existing?.revision,
  );
  const checked = useCheck<Checked>(check?.path, draft.text);
  const name = existing?.name ?? String(parseDocument(draft.text).get("name") ?? "");
  // Another trigger can turn a saved job into a schedule, and back.
  const canChangeKind = kind === "schedule" || kind === "trigger";
  const newKind = (canChangeKind && definedBy(draft.text)?.kind) || kind;
  const put = existing
    ? replaceDefinition({ kind, name }, newKind, draft.text)
    : putSpec(newKind, name, draft.text);
  const staysHere = existing && newKind === kind;
  const preview = check && (
    <div className="stack">
      {check.form?.(draft)}
      <Loaded source={checked} what="the validation">
        {check.show}
      </Loaded>
    </div>
  );
  return (
    <div className="halves">
      {check?.form && preview}
      <CommandForm
        label={existing ? "Save" : `Create ${kind}`}
        scopes={["write", "run"]}
        commands={name ? [conditional(put, draft.revision)] : []}
        onDone={draft.saved}
        goTo={staysHere ? undefined : () => pageOf(newKind, name)}
        beside={
          <>
            <DraftStatus draft={draft} />
            {!name && <span className="ask">Add a name to the definition.</span>}
          </>
        }
      >
        <Editor
          label="Definition"
          language="yaml"
          draft={draft}
          errors={checked.places}
          route={`/${kind}s/{name}`}
        />
      </CommandForm>
      {!check?.form && preview}
    </div>
  );
}

/** The editor of a definition whose text the node keeps as it was written. */
export function StoredDefinition<Checked>({
  kind,
  name,
  check,
}: { kind: "pipeline" | "schedule" | "trigger"; name: string } & Pick<Props<Checked>, "check">) {
  const params = { name, ...(kind === "trigger" && { with_trigger: true }) };
  return (
    <Loaded source={useApi(`/${kind}s/{name}/source`, params)} what="the definition">
      {({ source, revision }) => (
        <Definition kind={kind} source={source} existing={{ name, revision }} check={check} />
      )}
    </Loaded>
  );
}
