// Start the work of a schedule or a trigger by hand, with changes for that run alone.

import { pageOf } from "@/lib/address";
import { json, jsonText } from "@/lib/api";
import { option, verb } from "@/lib/command";
import { typedJson, withTypedField } from "@/lib/json";
import type { Fired } from "@/lib/schema";
import { Action } from "./action";
import type { Field } from "./fields";

const INPUT: Record<string, Field> = { input: { label: "Input, as JSON", type: "growing" } };
const OF_JOBS: Record<string, Field> = {
  ...INPUT,
  variables: { label: "Variables", type: "growing", help: "One NAME=VALUE on each line." },
  args: { label: "Arguments", type: "growing", help: "One on each line." },
  tasks: { label: "Tasks", type: "number" },
};

const linesOf = (text = "") => text.split("\n").filter((line) => line.trim());

function variableOf(line: string) {
  const at = line.indexOf("=");
  if (at < 1) throw new Error(`A variable needs the form NAME=VALUE: ${line}`);
  return [line.slice(0, at), line.slice(at + 1)] as const;
}

interface Props {
  noun: "schedule" | "trigger";
  name: string;
  starts: "job" | "run";
  main?: boolean;
}

export function RunNow({ noun, name, starts, main }: Props) {
  function command(values: Record<string, string>) {
    const [variables, args] = [linesOf(values.variables), linesOf(values.args)];
    const input = values.input?.trim() && typedJson(values.input);
    const changes = {
      ...(variables.length > 0 && { environment: Object.fromEntries(variables.map(variableOf)) }),
      ...(args.length > 0 && { args }),
      ...(values.tasks && { tasks: Number(values.tasks) }),
    };
    const flags = [
      ...option("input", input),
      ...variables.flatMap((each) => ["-e", each]),
      ...option("tasks", values.tasks),
      ...(args.length ? ["--", ...args] : []),
    ];
    return {
      ...verb(noun, "fire", name),
      jobctl: [noun, noun === "trigger" ? "run" : "fire", name, ...flags],
      ...(input ? jsonText(withTypedField(changes, "input", input)) : json(changes)),
    };
  }
  return (
    <Action
      label="Run now"
      title={`Run ${name} now`}
      note="Your changes apply only to this run. An empty field keeps the definition's value."
      main={main}
      scopes={["run"]}
      fields={starts === "job" ? OF_JOBS : INPUT}
      command={command}
      goTo={({ id }: Fired) => pageOf(starts, id)}
    />
  );
}
