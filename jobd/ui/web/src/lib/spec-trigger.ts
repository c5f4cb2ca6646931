// A job's spec with a lasting trigger is saved as a definition, and doesn't run at once.
// The text decides this, because the node's check lags behind the typing.

import { parse, parseDocument } from "yaml";
import { valueAt } from "./spec-text";

const SCHEDULE_KEYS = ["cron", "every"];
const TRIGGER_KEYS = ["event", "webhook", "stream", "serve"];

export interface Defined {
  kind: "schedule" | "trigger";
  name: string;
}

function valuesOf(text: string): unknown {
  try {
    return parse(text, {
      schema: "failsafe",
      customTags: ["null"],
      merge: true,
      logLevel: "silent",
    });
  } catch {
    // The node reports the mistake.
    return undefined;
  }
}

/** Return the definition that a spec would save, or nothing if the spec is a single job. */
export function definedBy(text: string): Defined | undefined {
  const spec = valuesOf(text);
  const name = String(valueAt(spec, ["name"]) ?? "");
  const trigger = valueAt(spec, ["trigger"]);
  const isSet = (key: string) => valueAt(trigger, [key]) != null;
  if (SCHEDULE_KEYS.some(isSet)) return { kind: "schedule", name };
  if (trigger === "manual" || TRIGGER_KEYS.some(isSet)) return { kind: "trigger", name };
  return undefined;
}

/** Return the spec of a single job. Throws if the trigger can't be removed. */
export function withoutTrigger(text: string) {
  const document = parseDocument(text, { schema: "failsafe" });
  if (document.errors.length) throw new Error("The spec is not valid YAML. Correct it first.");
  document.delete("trigger");
  const single = document.toString({ lineWidth: 0 });
  if (definedBy(single)) throw new Error("The trigger comes from a merge. Remove it yourself.");
  return single;
}
