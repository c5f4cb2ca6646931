// A source is a stream of bytes without the weight of the streams library, which most jobs never
// load. `read()` resolves to the next Uint8Array, or to null at the end. `cancel(reason)` ends it.
(host) => {
  "use strict";
  const PIECE_BYTES = 256 * 1024;

  const fromBytes = (bytes) => {
    let at = 0;
    return {
      read: async () => (at < bytes.length ? bytes.slice(at, (at += PIECE_BYTES)) : null),
      cancel() {},
    };
  };

  const fromStream = (stream) => {
    const reader = stream.getReader();
    return {
      async read() {
        const { done, value } = await reader.read();
        if (done) return null;
        if (!(value instanceof Uint8Array)) throw new TypeError("a body's chunks must be Uint8Arrays");
        return value;
      },
      cancel: (reason) => reader.cancel(reason).catch(() => {}),
    };
  };

  const toStream = (source) =>
    new (host.web("streams").ReadableStream)({
      type: "bytes",
      async pull(controller) {
        let piece;
        do piece = await source.read();
        while (piece?.length === 0);
        if (piece !== null) return controller.enqueue(new Uint8Array(piece)); // it takes the buffer
        controller.close();
        return controller.byobRequest?.respond(0);
      },
      cancel: (reason) => source.cancel(reason),
    });

  // Return two sources with the same bytes. Pieces are kept until both have read them.
  const tee = (source) => {
    let open = 2;
    const branch = (link) => ({
      async read() {
        link = await (link.next ??= source.read().then((piece) => ({ piece })));
        return link.piece;
      },
      cancel(reason) {
        link = { next: { piece: null } };
        open -= 1;
        if (open === 0) source.cancel(reason);
      },
    });
    const first = {};
    return [branch(first), branch(first)];
  };

  const readAll = async (source) => {
    const pieces = [];
    for (let piece; (piece = await source.read()) !== null; ) pieces.push(piece);
    return host.web("bytes").joined(pieces);
  };

  return { fromBytes, fromStream, readAll, tee, toStream };
}
