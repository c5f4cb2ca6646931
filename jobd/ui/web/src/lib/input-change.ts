// A run records the keys that were set for it. A retry with the current definition keeps those keys,
// and takes the others from that definition. So the form sends only the keys that differ.

import { isMapping, parseUserData } from "./json";

/** jobctl reads any other text as JSON or as a file, depending on the schema. */
const PLAIN_TEXT = /^(?!true|false|null)[a-z]/i;

/** Return the `K=V` of jobctl for a key, or nothing if it would be ambiguous. */
function assignmentOf([key, value]: [string, unknown]) {
  if (!/^\w+$/.test(key)) return undefined;
  if (typeof value !== "string") return `${key}=${JSON.stringify(value)}`;
  return PLAIN_TEXT.test(value) ? `${key}=${value}` : undefined;
}

/** Return an edited input as a change to the saved input, and as the flags of jobctl. */
export function inputChange(saved: unknown, json?: string) {
  if (!json) return { json, removesKeys: false, flags: [] };
  const whole = { json, removesKeys: false, flags: ["--input", json] };
  const edited: unknown = parseUserData(json);
  if (!isMapping(saved) || !isMapping(edited)) return whole;
  const removesKeys = Object.keys(saved).some((key) => !Object.hasOwn(edited, key));
  if (removesKeys) return { ...whole, removesKeys };

  const changed = Object.entries(edited).filter(
    ([key, value]) => JSON.stringify(value) !== JSON.stringify(saved[key]),
  );
  const assignments = changed.map(assignmentOf);
  const fitsFlags = assignments.every((assignment) => assignment !== undefined);
  return {
    json: JSON.stringify(Object.fromEntries(changed)),
    removesKeys,
    flags: fitsFlags ? assignments.flatMap((assignment) => ["--input", assignment]) : whole.flags,
  };
}
