// FormData, and its encodings in the body of a request or a response.
(host) => {
  "use strict";
  const { Blob, File, contentOf } = host.web("blob");
  const { TextDecoder } = host.web("text");
  const CRLF = "\r\n";

  const text = (value) => `${value}`.toWellFormed();

  const entry = (name, value, filename) => {
    if (!(value instanceof Blob)) {
      if (filename !== undefined) throw new TypeError("only a Blob can have a file name");
      return [text(name), text(value)];
    }
    if (value instanceof File && filename === undefined) return [text(name), value];
    return [text(name), new File([value], filename === undefined ? "blob" : filename, value)];
  };

  class FormData {
    #entries = [];
    constructor(form = undefined) {
      if (form !== undefined) throw new TypeError("FormData takes no argument; call append()");
    }
    append(name, value, filename = undefined) {
      this.#entries.push(entry(name, value, filename));
    }
    set(name, value, filename = undefined) {
      const added = entry(name, value, filename);
      const first = this.#entries.findIndex(([key]) => key === added[0]);
      this.delete(name);
      this.#entries.splice(first < 0 ? this.#entries.length : first, 0, added);
    }
    delete(name) {
      this.#entries = this.#entries.filter(([key]) => key !== text(name));
    }
    get(name) {
      return this.getAll(name)[0] ?? null;
    }
    getAll(name) {
      return this.#entries.filter(([key]) => key === text(name)).map(([, value]) => value);
    }
    has(name) {
      return this.get(name) !== null;
    }
    forEach(callback, self = undefined) {
      for (const [name, value] of this) callback.call(self, value, name, this);
    }
    *entries() {
      for (let i = 0; i < this.#entries.length; i += 1) yield [...this.#entries[i]];
    }
    *keys() {
      for (const [name] of this) yield name;
    }
    *values() {
      for (const [, value] of this) yield value;
    }
    [Symbol.iterator]() {
      return this.entries();
    }
    get [Symbol.toStringTag]() {
      return "FormData";
    }
  }

  const withCrlf = (value) => value.replace(/\r\n|\r|\n/g, CRLF);
  const quoted = (name) => `"${name.replace(/["\r\n]/g, encodeURIComponent)}"`;

  // Return a form as multipart/form-data: its bytes and its content type.
  const encodeForm = (form) => {
    const boundary = `jobd-${host.web("crypto").randomUUID()}`;
    const parts = [];
    for (const [name, value] of form) {
      parts.push(`--${boundary}${CRLF}Content-Disposition: form-data; name=${quoted(withCrlf(name))}`);
      if (typeof value === "string") parts.push(CRLF, CRLF, withCrlf(value), CRLF);
      else {
        const type = value.type || "application/octet-stream";
        parts.push(`; filename=${quoted(value.name)}${CRLF}Content-Type: ${type}`, CRLF, CRLF, value, CRLF);
      }
    }
    parts.push(`--${boundary}--${CRLF}`);
    return [contentOf(new Blob(parts)), `multipart/form-data; boundary=${boundary}`];
  };

  const utf8 = (bytes) => new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes);

  // Return a parameter of a header, with or without quotes; undefined if it is missing.
  const parameter = (header, name) => {
    const found = new RegExp(`;\\s*${name}=(?:"([^"]*)"|([^;\\s]+))`, "i").exec(header);
    return found?.[1] ?? found?.[2];
  };

  const appendPart = (form, head, content) => {
    const disposition = /^content-disposition:\s*form-data(.*)/im.exec(head)?.[1] ?? "";
    const [name, filename] = ["name", "filename"].map((key) =>
      parameter(disposition, key)?.replace(/%(22|0D|0A)/g, decodeURIComponent),
    );
    if (name === undefined) throw new TypeError("a part of the form has no name");
    const type = /^content-type:\s*(.*)/im.exec(head)?.[1] ?? "text/plain";
    form.append(name, filename === undefined ? utf8(content) : new File([content], filename, { type }));
  };

  const decodeMultipart = (form, bytes, boundary) => {
    const raw = atob(bytes.toBase64()); // one character for each byte
    const delimiter = `${CRLF}--${boundary}`;
    let at = (CRLF + raw).indexOf(delimiter) - CRLF.length;
    if (at < -CRLF.length) throw new TypeError("the body is not valid multipart/form-data");
    while (!raw.startsWith("--", (at += delimiter.length))) {
      const headEnd = raw.indexOf(CRLF + CRLF, at);
      const end = raw.indexOf(delimiter, at);
      if (headEnd < 0 || end < headEnd) throw new TypeError("the body is not valid multipart/form-data");
      appendPart(form, utf8(bytes.subarray(at, headEnd)), bytes.subarray(headEnd + 4, end));
      at = end;
    }
  };

  const decodeForm = (bytes, type) => {
    const form = new FormData();
    const boundary = parameter(type, "boundary");
    if (/^multipart\/form-data\s*;/i.test(type) && boundary) decodeMultipart(form, bytes, boundary);
    else if (/^application\/x-www-form-urlencoded\s*(;|$)/i.test(type))
      for (const pair of new (host.web("url").URLSearchParams)(`&${utf8(bytes)}`)) form.append(...pair);
    else throw new TypeError(`a body with the content type "${type}" is not a form`);
    return form;
  };

  return { FormData, decodeForm, encodeForm };
}
