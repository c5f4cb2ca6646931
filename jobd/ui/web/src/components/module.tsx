// The editor of a module. It runs the code as it stands, saved or not.

import { useState } from "react";
import { pageOf } from "@/lib/address";
import { json, jsonText, url } from "@/lib/api";
import { conditional, submitJob } from "@/lib/command";
import { useDraft } from "@/lib/draft";
import { withTypedField } from "@/lib/json";
import { useApi } from "@/lib/queries";
import type { Accepted, ModuleCode } from "@/lib/schema";
import { Action, CommandForm } from "./action";
import { DraftStatus, Editor } from "./editor";
import { Loaded } from "./feedback";
import { Log } from "./job/log";
import { Subject } from "./link";
import { Section } from "./page";
import { JobState } from "./job/state";
import { Json } from "./text";

function Result({ id }: { id: string }) {
  const source = useApi("/jobs/{id}", { id });
  const output = useApi(
    "/jobs/{id}/output",
    { id },
    { enabled: source.data?.state === "succeeded", live: false },
  ).data;
  return (
    <Loaded source={source} what="the job">
      {(job) => (
        <>
          <p>
            <Subject of={`job/${id}`} /> <JobState job={job} />
          </p>
          {output !== undefined && <Json value={output} />}
          <Log job={job} />
        </>
      )}
    </Loaded>
  );
}

export function ModuleEditor({
  code,
  modules,
  revision,
  ...given
}: ModuleCode & { name: string; revision?: number }) {
  const subject = revision ? `module ${given.name}` : "a new module";
  const draft = useDraft(subject, code, revision, given.name);
  const { name } = draft;
  const [job, setJob] = useState<string>();
  const content = { code: draft.text, modules };
  const put = conditional(
    {
      method: "PUT",
      path: url("/modules/{name}", { name }),
      ...json(content),
      jobctl: ["module", "put", name],
    },
    draft.revision,
  );
  // A stored module may be larger than a spec can hold.
  const spec = {
    name: name.replace(/\W/g, "-"),
    type: "js",
    module: name,
    ...(revision && draft.text === code ? {} : content),
  };
  const run = (
    <Action
      label="Run"
      title={`Run ${name}`}
      scopes={["run"]}
      fields={{ input: { label: "Input, as JSON", type: "lines", initial: "{}" } }}
      command={({ input }) => submitJob(withTypedField(spec, "input", input), jsonText)}
      onDone={({ id }: Accepted) => setJob(id)}
    />
  );
  return (
    <div className="halves">
      <CommandForm
        label={revision ? "Save" : "Create module"}
        scopes={["write"]}
        commands={[put]}
        onDone={draft.saved}
        goTo={revision ? undefined : () => pageOf("module", name)}
        beside={
          <>
            {run}
            <DraftStatus draft={draft} />
          </>
        }
      >
        {!revision && (
          <label className="field">
            Name
            <input required value={name} onChange={(event) => draft.setName(event.target.value)} />
          </label>
        )}
        <Editor label="Code" language="javascript" draft={draft} />
      </CommandForm>
      <Section title="Result">
        {job ? (
          <Result key={job} id={job} />
        ) : (
          <p className="mute">
            Run the module to see its output and log here. You don't have to save it first.
          </p>
        )}
      </Section>
    </div>
  );
}
