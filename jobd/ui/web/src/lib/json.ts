// The only place that parses JSON. A JavaScript number can't hold every JSON number: a 64-bit id
// would be rounded, and 1.0 would become 1. Users' data must stay as they wrote it.

const { rawJSON } = JSON as { rawJSON?: (text: string) => unknown };

/** The fields of the API that hold users' data. */
const USER_FIELDS = [
  "data",
  "filter",
  "input",
  "input_schema",
  "inputs",
  "output",
  "outputs",
  "partial_result",
  "result",
  "rows",
  "spec",
];

/** A number that JavaScript would change. `JSON.stringify` writes its original text. */
export class ExactNumber {
  // Not a bare raw JSON object: the query cache would copy that into an ordinary object.
  constructor(readonly text: string) {}

  toString() {
    return this.text;
  }

  toJSON() {
    return rawJSON?.(this.text);
  }
}

export const isNumber = (value: unknown) =>
  typeof value === "number" || value instanceof ExactNumber;

let rounded = false;

/** Return whether this browser is too old to keep numbers exact, and has met one that needs it. */
export const hasRoundedNumbers = () => rounded;

/** Parse a text that consists only of users' data. */
export const parseUserData = (text: string) =>
  JSON.parse(text, (_, value, { source }: { source?: string } = {}) => {
    if (typeof value !== "number") return value;
    if (rawJSON && source) return String(value) === source ? value : new ExactNumber(source);
    rounded ||= Math.abs(value) > Number.MAX_SAFE_INTEGER;
    return value;
  });

function withOrdinaryNumbers(value: unknown) {
  if (value instanceof ExactNumber) return Number(value.text);
  if (typeof value === "object" && value !== null)
    for (const [name, field] of Object.entries(value))
      if (!USER_FIELDS.includes(name)) Reflect.set(value, name, withOrdinaryNumbers(field));
  return value;
}

/** Parse a response of the API. Its own numbers are ordinary ones, and users' data stays exact. */
export function parseJson<Value>(text: string): Value {
  const hasUserData = USER_FIELDS.some((name) => text.includes(`"${name}"`));
  return hasUserData ? (withOrdinaryNumbers(parseUserData(text)) as Value) : JSON.parse(text);
}

/** Return JSON that the user has typed, on one line. Throws if it is invalid. */
export function typedJson(text: string) {
  try {
    JSON.parse(text);
  } catch (error) {
    throw new Error(`This is not valid JSON: ${(error as Error).message}`);
  }
  // A line break can't be part of a string.
  return text.trim().replace(/[\r\n]\s*/g, " ");
}

/** Return the text of an object that has these fields, and one more that the user has typed. */
export function withTypedField(fields: object, name: string, text: string) {
  const others = JSON.stringify(fields).slice(1, -1);
  return `{${others && `${others},`}${JSON.stringify(name)}:${typedJson(text)}}`;
}

export const isMapping = (value: unknown): value is Record<string, unknown> =>
  value != null && Object.getPrototypeOf(value) === Object.prototype;
