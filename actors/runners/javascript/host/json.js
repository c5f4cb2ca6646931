// JSON as it passes between a script and JobD: inputs, outputs, calls and the log.
//
// The engine's own JSON rounds large integers and writes a Map, a Set or an Error as `{}`. Here
// such values keep their content, and where that is impossible the job has a notice.
(host) => {
  "use strict";
  const { Error, Map, RegExp, Set } = globalThis;
  const { parse, rawJSON, stringify } = JSON;
  const { fromEntries, keys } = Object;
  const { isFinite } = Number;
  const { toStringTag } = Symbol;
  const ESCAPES = /\\(?:\\|ud[89a-f][0-9a-f]{2})/g; // of a backslash, or of half a surrogate pair
  const CONVERT = "convert it to a JSON value yourself";
  host.json = { parse, rawJSON, stringify };
  host.integers = undefined; // until `web/integers.js` is loaded

  // Half of a surrogate pair, as left by cutting a string inside an emoji, is not valid Unicode.
  const wellFormed = (text, lost) => {
    if (!text?.includes("\\ud")) return text;
    return text.replace(ESCAPES, (escape) => {
      if (escape === "\\\\") return escape;
      const problem = "a string was cut inside a character such as an emoji; the remaining half becomes U+FFFD";
      lost("lossy_json", problem, "cut [...text] instead of the string");
      return "\ufffd";
    });
  };

  // Only an integer of 16 digits or more can be rounded. Looking for one takes longer than parsing,
  // so the worker does it for inputs and answers.
  host.hasLongInteger = (text) => /(?:^|[^\d.])\d{16}/.test(text);
  host.fromJson = (text, hasLongInteger = host.hasLongInteger(text)) =>
    hasLongInteger ? host.web("integers").read(text) : parse(text);

  // Once a job has received such an integer, its own JSON keeps the digits too.
  Object.assign(JSON, {
    parse: (text, reviver) => (host.integers ?? host.json).parse(text, reviver),
    stringify: (value, replacer, space) => (host.integers ?? host.json).stringify(value, replacer, space),
  });

  // Return a Map, a Set, an Error or Headers as plain data; undefined for any other object.
  const plainOf = (value) => {
    if (value instanceof Set) return [...value];
    if (value instanceof Error)
      return { name: value.name, message: value.message, ...value, cause: value.cause };
    if (value[toStringTag] === "Headers") return fromEntries(value);
    if (!(value instanceof Map)) return undefined;
    return [...value.keys()].every((key) => typeof key === "string") ? fromEntries(value) : [...value];
  };

  // Return the JSON of a value, as `JSON.stringify` does. `lost` gets a notice about lost content.
  host.toJson = (whole, lost = host.notice) => {
    let made; // each object's plain form is made once, so that a cycle is noticed
    function replace(key, value) {
      if (typeof value === "number") {
        if (!isFinite(value)) lost("lossy_json", `${value} becomes null in JSON`, CONVERT);
        else if (host.integers !== undefined) return host.integers.exact(this, key, value, lost);
      }
      if (typeof value === "bigint") return rawJSON(`${value}`);
      if (typeof value !== "object" || value === null) return value;
      const kind = value instanceof RegExp ? "RegExp" : value[toStringTag];
      if (kind === undefined && !(value instanceof Error)) return value;
      const plain = made?.get(value) ?? plainOf(value);
      if (plain !== undefined) (made ??= new Map()).set(value, plain);
      else if (keys(value).length === 0) lost("lossy_json", `a ${kind} becomes {} in JSON`, kind === "Promise" ? "await it" : CONVERT);
      return plain ?? value;
    }
    try {
      return wellFormed(stringify(whole, replace), lost);
    } catch (error) {
      if (made === undefined) throw error;
      const text = stringify(whole);
      lost("lossy_json", `a Map, Set or Error becomes {} because its content is not JSON: ${error.message}`, CONVERT);
      return wellFormed(text, lost);
    }
  };
}
