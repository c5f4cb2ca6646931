// TextEncoder and TextDecoder.
(host) => {
  "use strict";
  const LABELS = {
    "utf-8": ["utf-8", "utf8", "unicode-1-1-utf-8"],
    "utf-16le": ["utf-16le", "utf-16", "ucs-2", "unicode"],
    "utf-16be": ["utf-16be", "unicodefffe"],
    "windows-1252": [
      "windows-1252",
      "latin1",
      "iso-8859-1",
      "iso8859-1",
      "ascii",
      "us-ascii",
      "cp1252",
      "l1",
    ],
  };
  const UPPER = // 0x80 to 0x9f of windows-1252
    "20ac 81 201a 192 201e 2026 2020 2021 2c6 2030 160 2039 152 8d 17d 8f 90 2018 2019 201c 201d 2022 2013 2014 2dc 2122 161 203a 153 9d 17e 178"
      .split(" ")
      .map((hex) => parseInt(hex, 16));
  const PIECE = 8192; // characters that one call can take

  const bytesOf = (source) => {
    if (source === undefined) return new Uint8Array();
    if (ArrayBuffer.isView(source))
      return new Uint8Array(source.buffer, source.byteOffset, source.byteLength);
    if (typeof source !== "object")
      host.notice("nonstandard_call", `TextDecoder can't decode a ${typeof source}`, "pass it bytes");
    return new Uint8Array(source);
  };

  // Write the UTF-8 of a text where there is room; return how much was read and written.
  const encodeInto = (text, bytes) => {
    let read = 0;
    let written = 0;
    while (read < text.length) {
      let code = text.codePointAt(read);
      const units = code > 0xffff ? 2 : 1;
      if (code >= 0xd800 && code <= 0xdfff) code = 0xfffd; // half a pair
      const size = code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
      if (written + size > bytes.length) break;
      if (size === 1) bytes[written] = code;
      else {
        bytes[written] = ((0xf00 >> size) & 0xff) | (code >> (6 * (size - 1)));
        for (let i = 1; i < size; i += 1)
          bytes[written + i] = 0x80 | ((code >> (6 * (size - 1 - i))) & 0x3f);
      }
      written += size;
      read += units;
    }
    return { read, written };
  };

  class TextEncoder {
    get encoding() {
      return "utf-8";
    }
    encode(text = "") {
      const given = String(text);
      const bytes = new Uint8Array(given.length * 3);
      return bytes.slice(0, encodeInto(given, bytes).written);
    }
    encodeInto(text, bytes) {
      return encodeInto(String(text), bytes);
    }
  }

  class TextDecoder {
    #encoding;
    #fatal;
    #ignoreBOM;
    #rest = new Uint8Array(); // of a character that the next piece continues
    #isBegun = false;
    constructor(label = "utf-8", { fatal = false, ignoreBOM = false } = {}) {
      const wanted = String(label).trim().toLowerCase();
      this.#encoding = Object.keys(LABELS).find((name) => LABELS[name].includes(wanted));
      if (this.#encoding === undefined)
        throw new RangeError(`the encoding ${label} is not supported`);
      this.#fatal = Boolean(fatal);
      this.#ignoreBOM = Boolean(ignoreBOM);
    }
    get encoding() {
      return this.#encoding;
    }
    get fatal() {
      return this.#fatal;
    }
    get ignoreBOM() {
      return this.#ignoreBOM;
    }
    decode(source, { stream = false } = {}) {
      let bytes = bytesOf(source);
      if (this.#rest.length > 0) {
        const joined = new Uint8Array(this.#rest.length + bytes.length);
        joined.set(this.#rest);
        joined.set(bytes, this.#rest.length);
        bytes = joined;
      }
      this.#rest = new Uint8Array();
      let text = this.#read(bytes, stream);
      if (!this.#isBegun && !this.#ignoreBOM && text[0] === "\ufeff") text = text.slice(1);
      this.#isBegun = stream && (this.#isBegun || text !== "");
      if (!host.isLoaded("integers") && host.hasLongInteger(text)) host.web("integers"); // it may be JSON
      return text;
    }
    #read(bytes, stream) {
      if (this.#encoding === "utf-8") return this.#utf8(bytes, stream);
      if (this.#encoding !== "windows-1252") return this.#utf16(bytes, stream);
      const codes = [];
      let text = "";
      for (let at = 0; at < bytes.length; at += 1) {
        codes.push(bytes[at] >= 0x80 && bytes[at] < 0xa0 ? UPPER[bytes[at] - 0x80] : bytes[at]);
        if (codes.length >= PIECE) text += String.fromCharCode(...codes.splice(0));
      }
      return text + String.fromCharCode(...codes);
    }
    #utf16(bytes, stream) {
      const [low, high] = this.#encoding === "utf-16le" ? [0, 1] : [1, 0];
      let end = bytes.length & ~1;
      if (end > 0 && (bytes[end - 2 + high] & 0xfc) === 0xd8) end -= 2; // the first half of a pair
      const codes = [];
      let text = "";
      for (let at = 0; at < end; at += 2) {
        codes.push(bytes[at + low] | (bytes[at + high] << 8));
        if (codes.length >= PIECE) text += String.fromCharCode(...codes.splice(0));
      }
      if (stream) this.#rest = bytes.slice(end);
      else if (end < bytes.length) codes.push(this.#wrong());
      text += String.fromCharCode(...codes);
      if (!text.isWellFormed()) this.#wrong();
      return text.toWellFormed();
    }
    #utf8(bytes, stream) {
      const codes = [];
      let text = "";
      let at = 0;
      while (at < bytes.length) {
        const first = bytes[at];
        if (first < 0x80) {
          codes.push(first);
          at += 1;
        } else {
          const size =
            first >= 0xc2 && first < 0xe0
              ? 2
              : first >= 0xe0 && first < 0xf0
                ? 3
                : first >= 0xf0 && first < 0xf5
                  ? 4
                  : 0;
          // The second byte has bounds of its own: no character has two forms, and none is half a pair.
          let low = first === 0xe0 ? 0xa0 : first === 0xf0 ? 0x90 : 0x80;
          let high = first === 0xed ? 0x9f : first === 0xf4 ? 0x8f : 0xbf;
          let code = first & (0x7f >> size);
          let taken = 1;
          while (
            taken < size &&
            at + taken < bytes.length &&
            bytes[at + taken] >= low &&
            bytes[at + taken] <= high
          ) {
            code = (code << 6) | (bytes[at + taken] & 0x3f);
            taken += 1;
            low = 0x80;
            high = 0xbf;
          }
          if (size > 0 && taken === size) codes.push(code);
          else if (size > 0 && at + taken === bytes.length && stream) this.#rest = bytes.slice(at);
          else codes.push(this.#wrong());
          at += taken;
        }
        if (codes.length >= PIECE) text += String.fromCodePoint(...codes.splice(0));
      }
      return text + String.fromCodePoint(...codes);
    }
    #wrong() {
      if (this.#fatal) throw new TypeError(`the data is not valid ${this.#encoding}`);
      return 0xfffd;
    }
  }

  return { TextEncoder, TextDecoder };
}
