// The body of a Request or a Response. It becomes a ReadableStream only when a script asks for one.
(host) => {
  "use strict";
  const { bytesOf } = host.web("bytes");
  const { TextDecoder, TextEncoder } = host.web("text");
  const sources = () => host.web("sources");

  // A file that has not been loaded can't have made the value.
  const isA = (value, file, name) => host.isLoaded(file) && value instanceof host.web(file)[name];

  // The library has no public way to tell whether a stream has been read.
  const isDisturbed = (stream) => stream._disturbed;

  // The content of a body is `{ bytes }`, `{ source }` or `{ stream }`. Its bytes never change.
  class Content {
    #isUsed = false;
    constructor(form) {
      this.form = form;
    }
    get isUsed() {
      return this.#isUsed || (this.form.stream !== undefined && isDisturbed(this.form.stream));
    }
    #check() {
      if (this.isUsed) throw new TypeError("the body has already been read");
      if (this.form.stream?.locked) throw new TypeError("the body is locked to a reader");
    }
    #source() {
      const { bytes, source, stream } = this.form;
      return source ?? (stream ? sources().fromStream(stream) : sources().fromBytes(bytes));
    }
    stream() {
      if (this.form.stream === undefined) {
        this.form = { stream: sources().toStream(this.#isUsed ? sources().fromBytes([]) : this.#source()) };
        if (this.#isUsed) this.form.stream.getReader().read();
      }
      return this.form.stream;
    }
    // Return a source of the content, which nobody else can read from now on.
    take() {
      this.#check();
      this.#isUsed = true;
      return this.#source();
    }
    clone() {
      this.#check();
      const { source, stream } = this.form;
      if (source === undefined && stream === undefined) return new Content(this.form);
      const halves = stream?.tee().map((half) => ({ stream: half })) ?? sources().tee(source).map((half) => ({ source: half }));
      this.form = halves[0];
      return new Content(halves[1]);
    }
    // Return the content for another request. Bytes stay readable here, so a request can be resent.
    passOn() {
      return this.form.bytes ? this.clone() : new Content({ source: this.take() });
    }
  }

  // Return the content of a value that is given as a body, and its content type.
  const extract = (body) => {
    if (body === null || body === undefined) return [null, ""];
    if (body instanceof Content) return [body, ""];
    if (isA(body, "streams", "ReadableStream")) {
      if (body.locked || isDisturbed(body)) throw new TypeError("the stream is locked or has been read");
      return [new Content({ stream: body }), ""];
    }
    const [bytes, type] = bytesAndType(body);
    return [new Content({ bytes }), type];
  };

  const bytesAndType = (body) => {
    if (bytesOf(body) !== null) return [bytesOf(body).slice(), ""];
    if (isA(body, "blob", "Blob")) return [host.web("blob").contentOf(body), body.type];
    if (isA(body, "form", "FormData")) return host.web("form").encodeForm(body);
    const type = isA(body, "url", "URLSearchParams") ? "application/x-www-form-urlencoded" : "text/plain";
    return [new TextEncoder().encode(body), `${type};charset=UTF-8`];
  };

  let contentOf;
  class Body {
    #content;
    static {
      contentOf = (body) => body.#content;
    }
    // `headers` is a Headers object that the body keeps.
    constructor(body, headers) {
      const [content, type] = extract(body);
      this.#content = content;
      this.headers = headers;
      if (type !== "" && !headers.has("content-type")) headers.set("content-type", type);
    }
    get body() {
      return host.hasLibraries ? (this.#content?.stream() ?? null) : undefined;
    }
    // Polyfills for streams assign this property.
    set body(value) {
      Object.defineProperty(this, "body", { value, writable: true, enumerable: true, configurable: true });
    }
    get bodyUsed() {
      return this.#content?.isUsed ?? false;
    }
    async bytes() {
      return this.#content === null ? new Uint8Array() : sources().readAll(this.#content.take());
    }
    async arrayBuffer() {
      return (await this.bytes()).buffer;
    }
    async blob() {
      return new (host.web("blob").Blob)([await this.bytes()], { type: this.headers.get("content-type") ?? "" });
    }
    async formData() {
      return host.web("form").decodeForm(await this.bytes(), this.headers.get("content-type") ?? "");
    }
    async text() {
      return new TextDecoder().decode(await this.bytes());
    }
    async json() {
      return JSON.parse(await this.text());
    }
  }

  return { Body, Content, bytesAndType, contentOf, isA };
}
