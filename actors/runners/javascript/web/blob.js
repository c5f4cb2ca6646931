// Blob and File.
(host) => {
  "use strict";
  const { bytesOf, joined } = host.web("bytes");
  const { TextDecoder, TextEncoder } = host.web("text");
  let contentOf; // the bytes of a blob, which must not be changed

  class Blob {
    #bytes;
    #type;
    static {
      contentOf = (blob) => blob.#bytes;
    }
    constructor(parts = [], options = undefined) {
      if (typeof parts !== "object" || typeof parts?.[Symbol.iterator] !== "function")
        throw new TypeError("the parts of a Blob must be a list");
      const { endings = "transparent", type = "" } = options ?? {};
      if (endings !== "transparent" && endings !== "native")
        throw new TypeError(`endings is "transparent" or "native", not "${endings}"`);
      const encode = (text) => new TextEncoder().encode(endings === "native" ? text.replace(/\r\n?/g, "\n") : text);
      const read = (part) => (part instanceof Blob ? part.#bytes : (bytesOf(part) ?? encode(`${part}`)));
      this.#bytes = joined(Array.from(parts, read));
      this.#type = /^[ -~]*$/.test(type) ? String(type).toLowerCase() : "";
    }
    get size() {
      return this.#bytes.length;
    }
    get type() {
      return this.#type;
    }
    slice(start, end, type) {
      return new Blob([this.#bytes.subarray(start, end)], { type });
    }
    async bytes() {
      return this.#bytes.slice();
    }
    async arrayBuffer() {
      return this.#bytes.slice().buffer;
    }
    async text() {
      return new TextDecoder().decode(this.#bytes);
    }
    stream() {
      const { fromBytes, toStream } = host.web("sources");
      return toStream(fromBytes(this.#bytes));
    }
    get [Symbol.toStringTag]() {
      return "Blob";
    }
  }

  class File extends Blob {
    #name;
    #lastModified;
    constructor(parts, name, options = undefined) {
      if (arguments.length < 2) throw new TypeError("a File needs its parts and a name");
      super(parts, options);
      this.#name = `${name}`.toWellFormed();
      this.#lastModified = Math.trunc(options?.lastModified ?? Date.now()) || 0;
    }
    get name() {
      return this.#name;
    }
    get lastModified() {
      return this.#lastModified;
    }
    get [Symbol.toStringTag]() {
      return "File";
    }
  }

  return { Blob, File, contentOf };
}
