// crypto: random bytes, by ChaCha20 from a seed that the operating system has made for this job.
(host) => {
  "use strict";
  const MOST_BYTES = 65536;
  const key = host.seed.match(/.{8}/g).map((word) => parseInt(word, 16));
  const state = new Uint32Array([
    0x61707865,
    0x3320646e,
    0x79622d32,
    0x6b206574,
    ...key,
    0,
    0,
    0,
    0,
  ]);
  const block = new Uint32Array(16);
  const bytes = new Uint8Array(block.buffer);
  let used = bytes.length;

  const mix = (a, b, c, d) => {
    const turn = (to, from, by, bits) => {
      block[to] += block[from];
      block[by] ^= block[to];
      block[by] = (block[by] << bits) | (block[by] >>> (32 - bits));
    };
    turn(a, b, d, 16);
    turn(c, d, b, 12);
    turn(a, b, d, 8);
    turn(c, d, b, 7);
  };
  const refill = () => {
    block.set(state);
    for (let round = 0; round < 10; round += 1) {
      for (let i = 0; i < 4; i += 1) mix(i, 4 + i, 8 + i, 12 + i);
      for (let i = 0; i < 4; i += 1)
        mix(i, 4 + ((i + 1) % 4), 8 + ((i + 2) % 4), 12 + ((i + 3) % 4));
    }
    for (let i = 0; i < 16; i += 1) block[i] += state[i];
    state[12] += 1;
    if (state[12] === 0) state[13] += 1;
    used = 0;
  };
  const next = () => {
    if (used === bytes.length) refill();
    used += 1;
    return bytes[used - 1];
  };

  const getRandomValues = (array) => {
    if (!ArrayBuffer.isView(array) || /Float|DataView/.test(array.constructor.name)) {
      throw new DOMException("getRandomValues needs an integer typed array", "TypeMismatchError");
    }
    if (array.byteLength > MOST_BYTES) {
      throw new DOMException(
        `getRandomValues can fill at most ${MOST_BYTES} bytes per call`,
        "QuotaExceededError",
      );
    }
    const view = new Uint8Array(array.buffer, array.byteOffset, array.byteLength);
    for (let i = 0; i < view.length; i += 1) view[i] = next();
    return array;
  };

  const randomUUID = () => {
    const id = getRandomValues(new Uint8Array(16));
    id[6] = (id[6] & 0x0f) | 0x40;
    id[8] = (id[8] & 0x3f) | 0x80;
    const hex = Array.from(id, (byte) => byte.toString(16).padStart(2, "0")).join("");
    return hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
  };

  class Crypto {
    constructor() {
      throw new TypeError("use the global object crypto");
    }
    get subtle() {
      return host.web("subtle").subtle;
    }
    // Polyfills assign this property.
    set subtle(value) {
      Object.defineProperty(this, "subtle", { value, writable: true, configurable: true });
    }
  }
  const crypto = { __proto__: Crypto.prototype, getRandomValues, randomUUID };

  return { Crypto, crypto, getRandomValues, randomUUID };
}
