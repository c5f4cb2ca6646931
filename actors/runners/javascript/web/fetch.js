// fetch, with Headers, Request and Response.
(host) => {
  "use strict";
  const { Body, Content, contentOf, isA } = host.web("body");
  const { send, warnOfIgnored } = host.web("http");
  const { note, notice } = host;
  const METHODS = /^(delete|get|head|options|post|put)$/i; // the standard capitalizes only these
  // The options that a request shows, with their defaults.
  const OPTIONS = {
    cache: "default",
    credentials: "same-origin",
    integrity: "",
    keepalive: false,
    mode: "cors",
    redirect: "follow",
    referrerPolicy: "",
  };
  const INLINE_BYTES = 3_100_000; // of a body that still fits into the request's message as base64
  const FOREVER_MS = 2 ** 40; // the job's own timeout ends a request
  const WITHOUT_BODY = [204, 205, 304];
  const REDIRECTS = [301, 302, 303, 307, 308];
  const IGNORED = ["agent", "dispatcher", "proxy", "referrer", "timeout"];
  const UNCACHED = { "cache-control": "no-cache", pragma: "no-cache" };
  const CACHE_HEADERS = {
    "no-cache": { "cache-control": "max-age=0" },
    "no-store": UNCACHED,
    reload: UNCACHED,
  };

  class Headers {
    #lists = new Map(); // values by name
    constructor(init = {}) {
      const isList = typeof init[Symbol.iterator] === "function";
      for (const [name, value] of isList ? init : Object.entries(init)) this.append(name, value);
    }
    #key(name) {
      if (!/^[\w!#$%&'*+.^`|~-]+$/.test(name))
        throw new TypeError(`${name} is not a valid header name`);
      return String(name).toLowerCase();
    }
    append(name, value) {
      const text = String(value).replace(/^[\t\n\r ]+|[\t\n\r ]+$/g, "");
      if (/[\0\n\r]/.test(text))
        throw new TypeError(`the header ${name} contains a line break or NUL`);
      const key = this.#key(name);
      this.#lists.set(key, [...(this.#lists.get(key) ?? []), text]);
    }
    delete(name) {
      this.#lists.delete(this.#key(name));
    }
    get(name) {
      return this.#lists.get(this.#key(name))?.join(", ") ?? null;
    }
    getSetCookie() {
      return [...(this.#lists.get("set-cookie") ?? [])];
    }
    has(name) {
      return this.#lists.has(this.#key(name));
    }
    set(name, value) {
      this.delete(name);
      this.append(name, value);
    }
    forEach(callback, self) {
      for (const [name, value] of this) callback.call(self, value, name, this);
    }
    *entries() {
      for (const name of [...this.#lists.keys()].sort()) {
        const values = name === "set-cookie" ? this.getSetCookie() : [this.get(name)];
        for (const value of values) yield [name, value];
      }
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
  }

  class Request extends Body {
    constructor(input, init = {}) {
      const from = input instanceof Request ? input : undefined;
      const method = String(init.method ?? from?.method ?? "GET");
      if ((init.body || (from && contentOf(from))) && /^(get|head)$/i.test(method))
        throw new TypeError(`a ${method} request can't have a body`);
      if (isA(init.body, "streams", "ReadableStream") && init.duplex !== "half")
        throw new TypeError('a request whose body is a stream needs the option duplex: "half"');
      super(init.body ?? (from && contentOf(from)?.passOn()), new Headers(init.headers ?? from?.headers));
      this.method = METHODS.test(method) ? method.toUpperCase() : method;
      this.url = from?.url ?? new (host.web("url").URL)(input).href;
      for (const [name, usual] of Object.entries(OPTIONS))
        this[name] = init[name] ?? from?.[name] ?? usual;
      const signal = init.signal === undefined ? from?.signal : init.signal;
      this.signal = signal ?? new (host.web("events").AbortController)().signal;
      warnOfIgnored("fetch", init, IGNORED);
    }
    clone() {
      return new Request(this, { body: contentOf(this)?.clone() });
    }
  }

  class Response extends Body {
    constructor(body, { status = 200, statusText = "", headers } = {}) {
      super(body, new Headers(headers));
      this.type = "default";
      this.status = status;
      this.statusText = statusText;
      this.url = "";
      this.redirected = false;
    }
    get ok() {
      return this.status >= 200 && this.status < 300;
    }
    clone() {
      const { type, url, redirected } = this;
      return Object.assign(new Response(contentOf(this)?.clone(), this), { type, url, redirected });
    }
    static error() {
      return Object.assign(new Response(null, { status: 0 }), { type: "error" });
    }
    static redirect(url, status = 302) {
      if (!REDIRECTS.includes(status)) throw new RangeError(`${status} is not the status of a redirect`);
      return new Response(null, { status, headers: { location: new (host.web("url").URL)(url).href } });
    }
    static json(value, init = {}) {
      const headers = new Headers(init.headers);
      if (!headers.has("content-type")) headers.set("content-type", "application/json");
      return new Response(JSON.stringify(value), { ...init, headers });
    }
  }

  // Return a request as `send` takes it, and say where the node can't follow the standard.
  const outgoing = (request) => {
    const { method, redirect, cache } = request;
    if (method !== method.toUpperCase())
      note(`the method ${method} is sent as ${method.toUpperCase()}`);
    if (cache === "only-if-cached")
      notice("ignored_fetch_option", "fetch has no cache, so it asks the server", "remove the option cache");
    const headers = { ...CACHE_HEADERS[cache] };
    for (const name of request.headers.keys()) {
      headers[name] = request.headers.get(name);
      if (!headers[name].isWellFormed()) throw new TypeError(`the header ${name} contains half a character`);
      if (/[^\0-\x7f]/.test(headers[name])) note(`the header ${name} is sent as UTF-8`);
    }
    return {
      url: request.url.replace(/#.*/, ""),
      method,
      headers,
      timeout: FOREVER_MS,
      stream: true,
      in_base64: true,
      is_standard: true,
      redirect,
      integrity: String(request.integrity),
    };
  };

  // Send a request. A stream or a large body is uploaded piece by piece.
  const answerTo = (request) => {
    const [head, content] = [outgoing(request), contentOf(request)?.passOn()];
    const bytes = content?.form.bytes;
    if (content === undefined || bytes?.length <= INLINE_BYTES)
      return send({ ...head, body: bytes?.toBase64() }, request.signal);
    const declared = /^\d+$/.test(head.headers["content-length"]) ? Number(head.headers["content-length"]) : undefined;
    const length = bytes?.length ?? declared;
    const source = length === undefined ? content.take() : ofLength(content.take(), length);
    return send({ ...head, length }, request.signal, source);
  };

  // Return a source that fails unless it has as many bytes as the server has been told.
  const ofLength = (source, length) => {
    let size = 0;
    const read = async () => {
      const piece = await source.read();
      size += piece?.length ?? 0;
      if (piece === null ? size < length : size > length)
        throw new TypeError(`the body does not have the ${length} bytes of its content-length`);
      return piece;
    };
    return { read, cancel: source.cancel };
  };

  const contentIn = ({ source, body, body_error: error }) => {
    if (error) return new Content({ source: { read: () => Promise.reject(new TypeError(error)), cancel() {} } });
    return new Content(source ? { source } : { bytes: Uint8Array.fromBase64(body) });
  };

  const responseOf = (answer, method) => {
    const { status, status_text: statusText, url, redirected, cookies = [] } = answer;
    const headers = new Headers(answer.headers);
    if (cookies.length > 0) headers.delete("set-cookie");
    for (const cookie of cookies) headers.append("set-cookie", cookie);
    const content = method === "HEAD" || WITHOUT_BODY.includes(status) ? null : contentIn(answer);
    return Object.assign(new Response(content, { status, statusText, headers }), { type: "basic", url, redirected });
  };

  // Return the answer that a data: URL contains.
  const answerIn = (href) => {
    const url = href.replace(/#.*/, "");
    const [, given, isBase64, escaped] = /^data: *([^,]*?)(; *base64)? *,(.*)$/i.exec(url) ?? [];
    if (escaped === undefined) throw new TypeError("a data: URL needs a comma");
    const raw = escaped.replace(/%([\da-f]{2})/gi, (_, hex) => String.fromCharCode(parseInt(hex, 16)));
    const type = given.replace(/^;/, "text/plain;") || "text/plain;charset=US-ASCII";
    const body = btoa(isBase64 ? atob(raw) : raw);
    return { status: 200, status_text: "OK", url, redirected: false, headers: { "content-type": type }, body };
  };

  const fetch = async (input, init) => {
    const request = new Request(input, init ?? {});
    const { signal, url, method } = request;
    try {
      if (signal.aborted) throw signal.reason;
      return responseOf(url.startsWith("data:") ? answerIn(url) : await answerTo(request), method);
    } catch (error) {
      if (signal.aborted || error instanceof TypeError) throw error;
      throw new TypeError(`fetch failed: ${error?.message ?? error}`, { cause: error });
    }
  };

  return { Headers, Request, Response, fetch };
}
