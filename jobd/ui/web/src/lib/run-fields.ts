// The parts of the form that starts a definition. Each part opens with the saved values, and
// reports only the changes, because a run records what was changed for it.

import type { Field } from "@/components/fields";
import { workOf } from "./definitions";
import { acceptsOthers, inputsOf, jsonOf, type InputSchema } from "./inputs";
import { isMapping, parseUserData, typedJson } from "./json";
import { resolved } from "./references";
import type { DefinitionDetail } from "./schema";

type Values = Record<string, string>;

interface Part<Change> {
  fields: Record<string, Field>;
  /** Return nothing to keep the saved value. Throws if a field is invalid. */
  read: (values: Values) => Change | undefined;
}

/** The keys of a job's normalized spec that one run may change. */
export interface SavedJob {
  type?: string;
  argv?: string[];
  backend?: { args?: string[]; command?: string[]; entrypoint?: string[] };
  environment?: Record<string, string>;
  tasks?: number;
}

const NO_PART = { fields: {}, read: () => undefined };

export const linesOf = (text = "") => text.split("\n").filter((line) => line.trim());

/** Return a part that reports nothing while all its fields have their first values. */
function ifChanged<Change>({ fields, read }: Part<Change>): Part<Change> {
  const isChanged = (values: Values) =>
    Object.entries(fields).some(([key, { initial = "" }]) => values[key] !== initial);
  return { fields, read: (values) => (isChanged(values) ? read(values) : undefined) };
}

/** Return the members of a JSON object as the user typed them. */
function membersOf(text = "") {
  const json = typedJson(text.trim() || "{}");
  if (!json.startsWith("{")) throw new Error("The other inputs must be a JSON object.");
  return json.slice(1, -1).trim();
}

function inputAsJson(saved: unknown): Part<string> {
  const initial = saved == null ? "" : JSON.stringify(saved, null, 2);
  return {
    fields: { input: { label: "Input, as JSON", type: "growing", initial } },
    read({ input = "" }) {
      if (input.trim() && input.trim() !== "null") return typedJson(input);
      // The node would take a missing input as a request for the saved input.
      if (initial) throw new Error("This job has a saved input. For an empty input, enter {}.");
      return undefined;
    },
  };
}

function inputByKey(definition: DefinitionDetail, given: Record<string, unknown>): Part<string> {
  const schema = (definition.input_schema ?? {}) as InputSchema;
  const isPipeline = workOf(definition) === "run";
  const inputs = inputsOf(schema, given, { fillsDefaults: isPipeline });
  const fields: Record<string, Field> = {};
  for (const { name, field } of inputs) fields[`input.${name}`] = field;
  const isOpen = isPipeline
    ? acceptsOthers(schema)
    : resolved(schema).additionalProperties !== false;
  if (isOpen)
    fields.others = { label: "Other inputs, as JSON", type: "growing", placeholder: "{}" };

  // The node fills a pipeline's missing inputs with their saved values.
  const refilled = isPipeline && isMapping(definition.input) ? definition.input : {};
  function read(values: Values) {
    const members = inputs.map((input) => {
      const json = jsonOf(input, values[`input.${input.name}`] ?? "");
      if (!json && refilled[input.name] != null)
        throw new Error(`Enter a value for ${input.field.label}.`);
      return json && `${JSON.stringify(input.name)}: ${json}`;
    });
    return `{${[...members, membersOf(values.others)].filter(Boolean).join(", ")}}`;
  }
  return { fields, read };
}

/** Return the part whose change is the whole input, as JSON. `earlier` replaces the saved input. */
export function inputPart(definition: DefinitionDetail, earlier?: Record<string, unknown>) {
  if (earlier) return inputByKey(definition, earlier);
  const { input, input_schema } = definition;
  const hasKnownKeys = workOf(definition) === "run" || resolved(input_schema).properties;
  if (hasKnownKeys && input == null) return inputByKey(definition, {});
  if (hasKnownKeys && isMapping(input)) return ifChanged(inputByKey(definition, input));
  return ifChanged(inputAsJson(input));
}

function variableOf(line: string) {
  const at = line.indexOf("=");
  if (at < 1) throw new Error(`A variable needs the form NAME=VALUE: ${line}`);
  return [line.slice(0, at), line.slice(at + 1)] as const;
}

/** A run can't remove a saved variable, so each has its own field. */
export function variablesPart(job?: SavedJob): Part<Values> {
  if (!job) return NO_PART;
  const saved = job.environment ?? {};
  const names = Object.keys(saved);
  const fields: Record<string, Field> = {};
  for (const name of names)
    fields[`variable.${name}`] = { label: `$${name}`, type: "growing", initial: saved[name] };
  fields.variables = {
    label: names.length ? "Other variables" : "Variables",
    type: "growing",
    help: "One NAME=VALUE on each line.",
  };
  function read(values: Values) {
    const shown = names.map((name) => [name, values[`variable.${name}`] ?? ""] as const);
    const changed = shown.filter(([name, value]) => value !== saved[name]);
    return Object.fromEntries([...changed, ...linesOf(values.variables).map(variableOf)]);
  }
  return ifChanged({ fields, read });
}

const isScript = ([program, flag]: string[] = []) =>
  program === "/bin/sh" && (flag === "-c" || flag === "-ec");

/** Return a job's arguments, or nothing if it takes none. */
function argumentsOf({ type, argv = [], backend = {} }: SavedJob) {
  if (isScript(argv) || isScript(backend.entrypoint) || type === "js") return undefined;
  if (type === "command") return argv.slice(1);
  if (type === "container") return backend.command ?? [];
  return backend.args ?? [];
}

const ARGUMENTS: Field = { label: "Arguments", type: "growing" };

/** Return a field with one argument on each line, if each of them fits on a line. */
export function argumentLines(words: unknown[]): Field | undefined {
  const fits = (word: unknown) => typeof word === "string" && word.trim() && !/[\r\n]/.test(word);
  if (words.every(fits))
    return { ...ARGUMENTS, help: "One on each line.", initial: words.join("\n") };
}

export function argumentsPart(job?: SavedJob): Part<string[]> {
  const saved = job && argumentsOf(job);
  if (!saved) return NO_PART;
  const field = argumentLines(saved);
  if (field) return ifChanged({ fields: { args: field }, read: ({ args }) => linesOf(args) });
  return ifChanged({
    fields: { args: { ...ARGUMENTS, help: "A JSON list.", initial: JSON.stringify(saved) } },
    read({ args = "" }) {
      const words: unknown = parseUserData(typedJson(args));
      if (!Array.isArray(words)) throw new Error("The arguments must be a JSON list.");
      return words.map(String);
    },
  });
}

export function tasksPart(job?: SavedJob): Part<number> {
  if (!job) return NO_PART;
  const initial = String(job.tasks ?? 1);
  return ifChanged({
    fields: { tasks: { label: "Tasks", type: "number", required: true, initial } },
    read: ({ tasks }) => Number(tasks),
  });
}
