// The web APIs, and `jobd`. Each file in `web/` is loaded when a script first uses one of its names.
(host) => {
  "use strict";
  const { InternalError, ReferenceError } = globalThis;
  const { defineProperty, hasOwn } = Object;
  const { toStringTag } = Symbol;
  const NAMES = {
    __proto__: null,
    blob: ["Blob", "File"],
    clone: ["structuredClone"],
    console: ["console"],
    crypto: ["Crypto", "crypto"],
    events: ["AbortController", "AbortSignal", "CustomEvent", "Event", "EventTarget"],
    fetch: ["Headers", "Request", "Response", "fetch"],
    form: ["FormData"],
    intl: ["Intl"],
    jobd: ["jobd"],
    messages: ["MessageChannel", "MessageEvent", "MessagePort"],
    performance: ["Performance", "performance"],
    scope: [
      "ErrorEvent",
      "PromiseRejectionEvent",
      "addEventListener",
      "dispatchEvent",
      "navigator",
      "onerror",
      "onrejectionhandled",
      "onunhandledrejection",
      "removeEventListener",
      "reportError",
      "self",
    ],
    subtle: ["CryptoKey", "SubtleCrypto"],
    text: ["TextDecoder", "TextEncoder"],
    timers: [
      "clearImmediate",
      "clearInterval",
      "clearTimeout",
      "setImmediate",
      "setInterval",
      "setTimeout",
    ],
    url: ["URL", "URLSearchParams"],
  };
  if (host.hasLibraries) {
    NAMES.buffer = ["Buffer"];
    NAMES.pattern = ["URLPattern"];
    NAMES.streams = [
      "ByteLengthQueuingStrategy",
      "CountQueuingStrategy",
      "ReadableByteStreamController",
      "ReadableStream",
      "ReadableStreamBYOBReader",
      "ReadableStreamBYOBRequest",
      "ReadableStreamDefaultController",
      "ReadableStreamDefaultReader",
      "TransformStream",
      "TransformStreamDefaultController",
      "WritableStream",
      "WritableStreamDefaultController",
      "WritableStreamDefaultWriter",
    ];
    NAMES.transforms = ["CompressionStream", "DecompressionStream", "TextDecoderStream", "TextEncoderStream"];
  }
  const made = { __proto__: null };

  const { shelf } = host;
  Object.setPrototypeOf(shelf, null); // so that no script listens at it
  host.scope = undefined; // until `web/scope.js` is loaded

  const read = (file) => {
    shelf.name = file;
    shelf.found = undefined;
    if (!shelf.look_up(shelf.key)) throw shelf.found ?? new InternalError("out of memory");
    if (shelf.found === undefined) throw new ReferenceError(`${file} is not defined`);
    return shelf.found;
  };

  // Run an npm package, which is a CommonJS module, and return its exports.
  host.library = (name) => {
    const module = { exports: {} };
    read(`npm:${name}`)(module, module.exports, host.library);
    return module.exports;
  };

  // Packages recognize the web's classes by their `Symbol.toStringTag`.
  const withTags = (exports, names) => {
    for (let i = 0; i < names.length; i += 1) {
      const prototype = names[i] === "Buffer" ? undefined : exports[names[i]]?.prototype;
      if (prototype !== undefined && !hasOwn(prototype, toStringTag))
        defineProperty(prototype, toStringTag, { __proto__: null, value: names[i], writable: true, configurable: true });
    }
    return exports;
  };

  // Return what a file makes, whatever a script has put in its place.
  host.web = (file) => {
    made[file] ??= withTags(read(file)(host), NAMES[file] ?? []);
    return made[file];
  };

  host.isLoaded = (file) => file in made;

  // Replace a name's accessor by the value that a script assigns, or else by the file's value.
  const settle = (file, name, assigned) => {
    const isAssigned = assigned.length > 0;
    if (isAssigned && name[0] === "o" && name[1] === "n") host.web(file); // which calls the handler
    const value = isAssigned ? assigned[0] : host.web(file)[name];
    defineProperty(globalThis, name, { __proto__: null, value, writable: true, configurable: true });
    return value;
  };

  // Every job pays for this loop, so it makes just one function for each name.
  const accessor = { configurable: true, enumerable: false };
  for (const file in NAMES) {
    const names = NAMES[file];
    for (let i = 0; i < names.length; i += 1) {
      const name = names[i];
      accessor.get = accessor.set = (...assigned) => settle(file, name, assigned);
      defineProperty(globalThis, name, accessor);
    }
  }
}
