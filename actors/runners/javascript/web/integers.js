// Integers above 2^53, which JavaScript rounds. Their digits are remembered when JSON is read, and
// restored when JSON is written. This file is loaded when a job first receives such an integer.
// `JSON.stringify` with a list of keys writes the rounded value.
(host) => {
  "use strict";
  const { parse, rawJSON, stringify } = host.json;
  const { isSafeInteger } = Number;
  const INTEGER = /^-?\d+$/;
  const MOST_NUMBERS = 20000; // that are recognized by their value

  // A number that has left its object is recognized by its value, unless several integers were
  // rounded to that value.
  const byPlace = new WeakMap(); // by object and key
  let byValue = new Map(); // null for a value of several integers; undefined after too many values
  let isRounding = false; // whether any of them was rounded

  function rememberDigits(key, value, { source }) {
    if (typeof value !== "number" || isSafeInteger(value) || !INTEGER.test(source)) return value;
    if (!byPlace.has(this)) byPlace.set(this, { __proto__: null });
    byPlace.get(this)[key] = source;
    byValue?.set(value, byValue.has(value) && byValue.get(value) !== source ? null : source);
    if (byValue?.size > MOST_NUMBERS) byValue = undefined;
    if (!isRounding && String(value) !== source) {
      isRounding = true;
      host.notice(
        "rounded_integer",
        `the integer ${source} is too large for JavaScript, which reads it as ${value}. It stays` +
          " exact if you pass it on as JSON, but not in other text or arithmetic",
        "Prefer strings for such ids.",
      );
    }
    return value;
  }

  // Return a large integer with the digits that it was read from, and any other value as it is.
  const exact = (holder, key, value, lost) => {
    if (typeof value !== "number" || value % 1 !== 0 || isSafeInteger(value)) return value;
    const source = byPlace.get(holder)?.[key];
    if (source !== undefined && +source === value) return rawJSON(source);
    const only = byValue === undefined ? null : byValue.get(value);
    if (only === null && isRounding)
      lost(
        "rounded_integer",
        "a large integer was rounded, because it was copied out of its object and can't be told from others",
        "pass on its whole object, or use strings for such ids",
      );
    return only ? rawJSON(only) : value;
  };

  host.integers = {
    exact,
    read: (text) => parse(text, rememberDigits),
    // With a reviver of its own, a script can read the digits for itself.
    parse: (text, reviver) =>
      reviver === undefined && typeof text === "string" ? host.fromJson(text) : parse(text, reviver),
    stringify: (whole, replacer, space) => {
      if (!isRounding || Array.isArray(replacer)) return stringify(whole, replacer, space);
      function replace(key, value) {
        const replaced = typeof replacer === "function" ? replacer.call(this, key, value) : value;
        return exact(this, key, replaced, host.notice);
      }
      return stringify(whole, replace, space);
    },
  };
  return host.integers;
}
