// The streams that encode, decode, compress and decompress.
(host) => {
  "use strict";
  const { ReadableStream, TransformStream } = host.web("streams");
  const FORMATS = ["gzip", "deflate", "deflate-raw"];

  class Transform {
    #ends;
    constructor(ends) {
      this.#ends = ends;
    }
    get readable() {
      return this.#ends.readable;
    }
    get writable() {
      return this.#ends.writable;
    }
  }

  // `convert` and `finish` return the output for a chunk and for the end. Empty output is left out.
  const converting = (convert, finish) => {
    const pass = (output, controller) => output.length > 0 && controller.enqueue(output);
    return new TransformStream({
      transform: (chunk, controller) => pass(convert(chunk), controller),
      flush: (controller) => pass(finish(), controller),
    });
  };

  class TextEncoderStream extends Transform {
    constructor() {
      const encoder = new (host.web("text").TextEncoder)();
      let half = ""; // of a surrogate pair that the next chunk may complete
      const convert = (chunk) => {
        const text = `${half}${chunk}`;
        half = /[\ud800-\udbff]/.test(text.slice(-1)) ? text.slice(-1) : "";
        return encoder.encode(half ? text.slice(0, -1) : text);
      };
      super(converting(convert, () => encoder.encode(half)));
    }
    get encoding() {
      return "utf-8";
    }
  }

  class TextDecoderStream extends Transform {
    #decoder;
    constructor(label, options) {
      const decoder = new (host.web("text").TextDecoder)(label, options);
      const convert = (chunk) => decoder.decode(host.web("bytes").copyOf(chunk), { stream: true });
      super(converting(convert, () => decoder.decode()));
      this.#decoder = decoder;
    }
    get encoding() {
      return this.#decoder.encoding;
    }
    get fatal() {
      return this.#decoder.fatal;
    }
    get ignoreBOM() {
      return this.#decoder.ignoreBOM;
    }
  }

  // Yield the output for a reader's chunks. Output is only computed when it is read, so a small
  // input that expands a thousandfold does not fill the job's memory.
  async function* zlibOutput(reader, format, compresses) {
    let number;
    try {
      for (let done = false, value; !done; ) {
        ({ done, value } = await reader.read());
        let input = done ? null : value;
        number ??= await compute("open_compression", format, compresses);
        for (let hasMore = true, output; hasMore; input = "") {
          [output, hasMore] = await compute("step_compression", number, input);
          if (output !== "") yield Uint8Array.fromBase64(output);
        }
      }
    } finally {
      if (number !== undefined) await compute("close_compression", number);
    }
  }
  const compute = (...call) => host.native(...call).catch(({ message }) => Promise.reject(new TypeError(message)));

  const zlibEnds = (format, compresses) => {
    if (!FORMATS.includes(String(format))) throw new TypeError(`${format} is not one of ${FORMATS.join(", ")}`);
    const transform = (chunk, controller) => controller.enqueue(host.web("bytes").copyOf(chunk).toBase64());
    const input = new TransformStream({ transform });
    const reader = input.readable.getReader();
    const output = zlibOutput(reader, String(format), compresses);
    const stop = async (reason) => {
      await reader.cancel(reason).catch(() => {});
      await output.return().catch(() => {});
    };
    const pull = async (controller) => {
      try {
        const { done, value } = await output.next();
        if (done) controller.close();
        else controller.enqueue(value);
      } catch (error) {
        await stop(error);
        throw error;
      }
    };
    return { writable: input.writable, readable: new ReadableStream({ pull, cancel: stop }) };
  };

  class CompressionStream extends Transform {
    constructor(format) {
      super(zlibEnds(format, true));
    }
  }

  class DecompressionStream extends Transform {
    constructor(format) {
      super(zlibEnds(format, false));
    }
  }

  return { CompressionStream, DecompressionStream, TextDecoderStream, TextEncoderStream };
}
