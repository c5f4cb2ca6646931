// Binary data as the web APIs take it.
() => {
  "use strict";

  // Return a view of the bytes of a buffer or a typed array; null for any other value.
  const bytesOf = (value) => {
    if (value instanceof ArrayBuffer) return new Uint8Array(value);
    if (!ArrayBuffer.isView(value)) return null;
    return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  };

  const copyOf = (value) => {
    const bytes = bytesOf(value);
    if (bytes === null) throw new TypeError("the data must be an ArrayBuffer or a typed array");
    return bytes.slice();
  };

  const joined = (pieces) => {
    const whole = new Uint8Array(pieces.reduce((size, piece) => size + piece.length, 0));
    let at = 0;
    for (const piece of pieces) {
      whole.set(piece, at);
      at += piece.length;
    }
    return whole;
  };

  return { bytesOf, copyOf, joined };
}
