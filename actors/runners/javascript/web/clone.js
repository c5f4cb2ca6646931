// structuredClone: a copy of data with all that it holds, also where it holds itself.
(host) => {
  "use strict";
  const ERRORS = { EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError };
  const tag = (value) => Object.prototype.toString.call(value).slice(8, -1);

  const refuse = (what) => {
    throw new DOMException(`${what} can't be cloned`, "DataCloneError");
  };

  const copy = (value, seen) => {
    if (typeof value === "function" || typeof value === "symbol")
      return refuse(`a ${typeof value}`);
    if (typeof value !== "object" || value === null) return value;
    if (seen.has(value)) return seen.get(value);
    const keep = (made) => {
      seen.set(value, made);
      return made;
    };
    if (ArrayBuffer.isView(value)) {
      const buffer = copy(value.buffer, seen);
      return keep(
        new value.constructor(buffer, value.byteOffset, value.length ?? value.byteLength),
      );
    }
    if (host.isLoaded("blob") && value instanceof host.web("blob").Blob) {
      const { Blob, File } = host.web("blob");
      return keep(value instanceof File ? new File([value], value.name, value) : new Blob([value], value));
    }
    switch (tag(value)) {
      case "CryptoKey":
        return value; // it can't be changed
      case "Boolean":
      case "Number":
      case "String":
      case "BigInt":
        return keep(Object(value.valueOf()));
      case "Date":
        return keep(new Date(value.getTime()));
      case "RegExp":
        return keep(new RegExp(value.source, value.flags));
      case "ArrayBuffer": {
        const made = keep(new ArrayBuffer(value.byteLength, value.resizable ? value : undefined));
        new Uint8Array(made).set(new Uint8Array(value));
        return made;
      }
      case "DOMException":
        return keep(new DOMException(value.message, value.name));
      case "Map": {
        const made = keep(new Map());
        for (const [key, item] of [...value]) made.set(copy(key, seen), copy(item, seen));
        return made;
      }
      case "Set": {
        const made = keep(new Set());
        for (const item of [...value]) made.add(copy(item, seen));
        return made;
      }
      case "Error": {
        const made = keep(Object.create((ERRORS[value.name] ?? Error).prototype));
        for (const name of ["message", "stack", "cause"]) {
          if (!Object.hasOwn(value, name)) continue;
          Object.defineProperty(made, name, {
            value: copy(value[name], seen),
            writable: true,
            configurable: true,
          });
        }
        return made;
      }
      case "FormData":
      case "MessagePort":
      case "ReadableStream":
      case "TransformStream":
      case "WritableStream":
      case "Promise":
      case "WeakMap":
      case "WeakSet":
      case "WeakRef":
        return refuse(`a ${tag(value)}`);
      default: {
        const made = keep(Array.isArray(value) ? new Array(value.length) : {});
        if (tag(value) !== "Object" && tag(value) !== "Array" && tag(value) in globalThis)
          host.notice("nonstandard_call", `structuredClone can't copy a ${tag(value)}, and returns a plain object`, "copy it yourself");
        for (const key of Object.keys(value)) {
          const item = copy(value[key], seen);
          if (key !== "__proto__") made[key] = item;
          else Object.defineProperty(made, key, { value: item, writable: true, enumerable: true, configurable: true });
        }
        return made;
      }
    }
  };

  return {
    structuredClone: (value, { transfer = [] } = {}) => {
      const seen = new Map();
      for (const buffer of transfer) {
        if (!(buffer instanceof ArrayBuffer))
          throw new DOMException(
            `only an ArrayBuffer can be transferred, not a ${tag(buffer)}`,
            "DataCloneError",
          );
        seen.set(buffer, buffer.transfer());
      }
      return copy(value, seen);
    },
  };
}
