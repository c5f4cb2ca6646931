// A form for the common keys of a job's spec. The YAML is the only state: the form reads its values
// from the text, and writes each change into it.

import { useState } from "react";
import type { Draft } from "@/lib/draft";
import { inputsOf, jsonOf, type Input } from "@/lib/inputs";
import { isMapping } from "@/lib/json";
import { kindOf } from "@/lib/pools";
import { useApi } from "@/lib/queries";
import { argumentLines, linesOf } from "@/lib/run-fields";
import type { PoolView } from "@/lib/schema";
import { readSpec, valueAt, withValue } from "@/lib/spec-text";
import { Fields, type Field } from "../fields";
import { Section } from "../page";

type Spec = Record<string, unknown>;

interface Entry {
  path: string[];
  field: Field;
  /** Return the JSON for the text of the field, or nothing to remove the key. */
  toJson: (text: string) => string | undefined;
}

const COUNTS = ["retry.max_attempts", "resources.gpu"];
const CRONS = ["0 2 * * *", "0 * * * *", "*/15 * * * *", "0 9 * * mon-fri", "0 0 1 * *"];

function poolField(pools: PoolView[], chosen: unknown): Field | false {
  const options = new Map([["", "None: run on a JobD node"]]);
  // A name that no pool has stays visible, and the forecast says what is wrong with it.
  if (typeof chosen === "string") options.set(chosen, chosen);
  for (const pool of pools)
    options.set(pool.name, [pool.name, kindOf(pool)].filter(Boolean).join(" · "));
  return options.size > 1 && { label: "Pool", options: Object.fromEntries(options) };
}

function commonEntries(spec: Spec, pools: PoolView[], nodes: string[], hasGpus: boolean): Entry[] {
  const has = (...keys: string[]) =>
    keys.some((key) => valueAt(spec, key.split(".")) !== undefined);
  const isCron = has("trigger.cron");
  const fields: Record<string, Field | false> = {
    name: { label: "Name" },
    image: has("image") && { label: "Image" },
    shell: (has("shell") || (spec.type === "command" && !has("cmd", "args"))) && {
      label: "Shell command",
      type: "lines",
    },
    "trigger.cron": isCron && {
      label: "Cron expression",
      help: "Minute, hour, day of the month, month and day of the week",
      suggestions: CRONS,
    },
    "trigger.every": has("trigger.every") && { label: "Interval", help: "Such as 15m or 6h" },
    "trigger.timezone": isCron && {
      label: "Time zone",
      placeholder: "UTC",
      suggestions: Intl.supportedValuesOf("timeZone"),
    },
    "placement.pool": poolField(pools, valueAt(spec, ["placement", "pool"])),
    "placement.node": (nodes.length > 1 || has("placement.node")) && {
      label: "Node",
      placeholder: "Any",
      suggestions: nodes,
    },
    "resources.gpu": (hasGpus || has("resources.gpu")) && { label: "GPUs", placeholder: "None" },
    timeout: !has("timeout_secs", "timeout_ms") && { label: "Timeout", help: "Such as 30s or 2h" },
    "retry.max_attempts": { label: "Maximum attempts" },
  };
  return Object.entries(fields).flatMap(([key, field]) => {
    const path = key.split(".");
    const value = valueAt(spec, path);
    if (!field || Array.isArray(value) || isMapping(value)) return [];
    const isCount = (text: string) => COUNTS.includes(key) && /^(0|[1-9]\d*)$/.test(text);
    const isNone = (text: string) => !text || (key === "resources.gpu" && text === "0");
    // Null counts as a missing key, and keeps the key's place and comment for the next value.
    const toJson = (text: string) =>
      isNone(text) ? "null" : isCount(text) ? text : JSON.stringify(text);
    return { path, field: { ...field, initial: String(value ?? "") }, toJson };
  });
}

function argumentEntries({ cmd, args = cmd && [] }: Spec): Entry[] {
  const field = Array.isArray(args) && argumentLines(args);
  return field ? [{ path: ["args"], field, toJson: (text) => JSON.stringify(linesOf(text)) }] : [];
}

function inputEntries({ input, input_schema }: Spec): Entry[] {
  if (!isMapping(input_schema) || !isMapping(input ?? {})) return [];
  const toJson = (each: Input) => (text: string) => {
    try {
      return text ? jsonOf(each, text) : undefined;
    } catch {
      // Unfinished JSON is kept as a text, which the node then checks against the schema.
      return JSON.stringify(text);
    }
  };
  return inputsOf(input_schema, (input ?? {}) as Spec, { fillsDefaults: false }).map((each) => ({
    path: ["input", each.name],
    field: each.field,
    toJson: toJson(each),
  }));
}

export function SpecForm({ draft }: { draft: Draft }) {
  // While the YAML is unfinished, the form keeps its last values, so that the page doesn't jump.
  const isValid = readSpec(draft.text) !== undefined;
  const [lastValid, setLastValid] = useState("");
  if (isValid && lastValid !== draft.text) setLastValid(draft.text);
  const spec = readSpec(lastValid) ?? {};
  // The entries as the user typed them, until the YAML is edited: `1.` must not turn into `"1."`.
  const [typed, setTyped] = useState({ yaml: "", entries: {} as Record<string, Entry> });
  const [refused, setRefused] = useState<{ yaml: string; label: string }>();
  const kept = typed.yaml === draft.text ? typed.entries : {};

  function change(entry: Entry, text: string) {
    const yaml = withValue(draft.text, entry.path, entry.toJson(text));
    if (yaml === undefined) return setRefused({ yaml: draft.text, label: entry.field.label });
    const field = { ...entry.field, initial: text };
    setTyped({ yaml, entries: { ...kept, [entry.path.join(".")]: { ...entry, field } } });
    draft.rewrite(yaml);
  }
  function show(read: Entry) {
    const key = read.path.join(".");
    const entry = kept[key] ?? read;
    return (
      <Fields
        key={key}
        fields={{ value: entry.field }}
        values={{ value: entry.field.initial ?? "" }}
        onChange={({ value }) => change(entry, value)}
      />
    );
  }
  const pools = useApi("/pools", {}, { live: false }).data?.items ?? [];
  const nodes = useApi("/nodes", {}, { live: false }).data?.items.map(({ name }) => name) ?? [];
  const hasGpus = Boolean(useApi("/gpus", {}, { live: false }).data?.items.length);
  const inputs = inputEntries(spec);
  return (
    <fieldset className="stack" disabled={!isValid}>
      {commonEntries(spec, pools, nodes, hasGpus).map(show)}
      {argumentEntries(spec).map(show)}
      {inputs.length > 0 && <Section title="Input">{inputs.map(show)}</Section>}
      {refused?.yaml === draft.text && (
        <p className="ask" role="alert">
          The form can't change {refused.label} in this spec. Edit the YAML instead.
        </p>
      )}
    </fieldset>
  );
}
