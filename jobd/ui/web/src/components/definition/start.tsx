// Start a definition by hand, with changes for that run alone.

import { pageOf } from "@/lib/address";
import { json, jsonText } from "@/lib/api";
import { option, verb, type Command } from "@/lib/command";
import { workOf } from "@/lib/definitions";
import { inputChange } from "@/lib/input-change";
import { withTypedField } from "@/lib/json";
import {
  argumentsPart,
  inputPart,
  tasksPart,
  variablesPart,
  type SavedJob,
} from "@/lib/run-fields";
import type { DefinitionDetail, Fired, RunBegun, RunDetail } from "@/lib/schema";
import { Action } from "../action";

interface Changes {
  /** As JSON. */
  input?: string;
  environment?: Record<string, string>;
  args?: string[];
  tasks?: number;
}

const runPipeline = (name: string, inputs = "{}", repeats?: string) => ({
  ...verb("pipeline", "trigger", name),
  ...jsonText(withTypedField({ repeats }, "inputs", inputs)),
});

function start(definition: DefinitionDetail, { input, ...others }: Changes): Command {
  const { name, kind, schedule } = definition;
  const change = inputChange(definition.input, input);
  const { environment = {}, args, tasks } = others;
  const jobctl = [
    "start",
    name,
    ...change.flags,
    ...Object.entries(environment).flatMap((variable) => ["-e", variable.join("=")]),
    ...option("tasks", tasks?.toString()),
    ...(args ? ["--", ...args] : []),
  ];
  if (kind === "pipeline" && !schedule) return { ...runPipeline(name, change.json), jobctl };
  const fields = { ...others, merge_input: !change.removesKeys };
  const body = change.json ? jsonText(withTypedField(fields, "input", change.json)) : json(others);
  const fire = { ...verb(schedule ? "schedule" : "trigger", "fire", name), ...body };
  // `jobctl start` keeps every saved key.
  const api = ["api", "POST", `/${schedule ? "schedules" : "triggers"}/${name}/fire`];
  return { ...fire, jobctl: change.removesKeys ? [...api, "--data", "@-"] : jobctl };
}

const repeat = (run: RunDetail, { input }: Changes): Command => ({
  ...runPipeline(run.pipeline, input, run.id),
  jobctl: ["retry", run.id, ...option("input", input)],
});

function noteFor(repeats?: RunDetail) {
  if (!repeats) return "This starts one run, and leaves the definition as it is.";
  const note = "This starts a new run from the first step, for the same date.";
  if (!repeats.outdated) return note;
  return `${note} The pipeline has changed since this run. The new run uses the current definition.`;
}

interface Props {
  definition: DefinitionDetail;
  main?: boolean;
  /** An earlier run of the pipeline, whose inputs and date replace the saved values. */
  repeats?: RunDetail;
}

export function Start({ definition, main, repeats }: Props) {
  const work = workOf(definition) ?? "job";
  const job = work === "job" ? (definition.spec as SavedJob) : undefined;
  const input = inputPart(definition, repeats?.inputs);
  const variables = variablesPart(job);
  const args = argumentsPart(job);
  const tasks = tasksPart(job);

  function command(values: Record<string, string>) {
    const changes = {
      input: input.read(values),
      environment: variables.read(values),
      args: args.read(values),
      tasks: tasks.read(values),
    };
    return repeats ? repeat(repeats, changes) : start(definition, changes);
  }
  return (
    <Action
      label={repeats ? "Run with changes" : "Run now"}
      title={`Run ${definition.name}`}
      note={noteFor(repeats)}
      main={main}
      scopes={["run"]}
      fields={{ ...input.fields, ...args.fields, ...variables.fields, ...tasks.fields }}
      command={command}
      goTo={(begun: Fired | RunBegun) => pageOf(work, "run_id" in begun ? begun.run_id : begun.id)}
    />
  );
}
