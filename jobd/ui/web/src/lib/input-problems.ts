// Assign the problems that the node finds in a run's inputs to the fields of those inputs.

import { Problem } from "./api";

/** The node joins problems such as `$.limits[0]: …` and `$["a b"]: …` with semicolons. */
const SEPARATOR = /; (?=\$[.[:])/;
const PROBLEM = /^\$(?:\.([^.[:]+)|\["([^"\\]*)"\])(.*?): (.*)$/s;

/** Return the messages by the name of their input, and an error with all other problems. */
export function problemsOfInputs(error: Error | null, fields: { input?: string }[]) {
  const byInput = new Map<string, string[]>();
  if (!(error instanceof Problem)) return { byInput, rest: error };
  const others = error.message.split(SEPARATOR).filter((text) => {
    const [, plain, quoted, within, message = ""] = PROBLEM.exec(text) ?? [];
    const name = plain ?? quoted;
    if (name === undefined || !fields.some(({ input }) => input === name)) return true;
    byInput.set(name, [
      ...(byInput.get(name) ?? []),
      within ? `${name}${within}: ${message}` : message,
    ]);
    return false;
  });
  if (!byInput.size) return { byInput, rest: error };
  const { status, remedy } = error;
  return {
    byInput,
    rest: others.length ? new Problem({ status, remedy, title: others.join("; ") }) : null,
  };
}
