// The HTTP requests of a script: `send`, on which both kinds of fetch rest, and `jobd.http.fetch`.
(host) => {
  "use strict";
  const { fromJson, note, notice, toJson } = host;
  const { bytesOf } = host.web("bytes");
  const LATER_MS = 100; // so that the signal comes first
  const REDIRECTS = ["follow", "error", "manual"];
  const USUAL = [undefined, null, false, 0, "", "about:client"]; // ignoring these changes nothing

  const warnOfIgnored = (caller, options, names) => {
    for (const name of names) {
      if (!USUAL.includes(options[name]))
        notice("ignored_fetch_option", `${caller} ignores the option ${name}`, "remove it");
    }
  };

  // Send a request and return its answer, whose `source` has the body if that is streamed. `upload`
  // is a source with the request's body. An aborted signal ends the request and its reason is thrown.
  const send = async (given, signal, upload) => {
    if (signal?.aborted) throw signal.reason;
    const request = { ...given };
    if (!REDIRECTS.includes(request.redirect)) {
      notice("ignored_fetch_option", `redirect can't be "${request.redirect}"`, 'use "follow", "error" or "manual"');
      request.redirect = "follow";
    }
    const due = host.dues?.get(signal) ?? Infinity; // it takes the place of the default timeout
    if (due < Infinity)
      request.timeout ??= Math.ceil(Math.max(0, due - host.now())) + LATER_MS;
    const source = new (host.web("exchange").Exchange)(signal, upload);
    const answer = await source.send(request);
    if (answer.is_streamed) answer.source = source;
    answer.warnings?.forEach(note);
    answer.notices?.forEach((fields) => notice(...fields));
    return answer;
  };

  // -- jobd.http.fetch

  const headersOf = (given) => {
    const isList = typeof given[Symbol.iterator] === "function";
    if (isList) return Object.fromEntries(new (host.web("fetch").Headers)(given));
    const headers = { __proto__: null };
    for (const [name, value] of Object.entries(given)) headers[name.toLowerCase()] = String(value);
    return headers;
  };

  const withBody = (request, body) => {
    if (body === undefined || body === null) return request;
    if (typeof body === "string") return { ...request, body: body.toWellFormed() };
    const bytes = bytesOf(body);
    if (bytes !== null) return { ...request, body: bytes.toBase64(), in_base64: true };
    if (host.isLoaded("blob") || host.isLoaded("streams")) {
      const { bytesAndType, isA } = host.web("body");
      if (isA(body, "streams", "ReadableStream")) throw new TypeError("use fetch() to send a stream");
      if (isA(body, "blob", "Blob") || isA(body, "form", "FormData")) {
        const [content, type] = bytesAndType(body);
        return withBody({ ...request, headers: { ...(type && { "content-type": type }), ...request.headers } }, content);
      }
    }
    const isForm = host.isLoaded("url") && body instanceof host.web("url").URLSearchParams;
    const type = isForm ? "application/x-www-form-urlencoded;charset=UTF-8" : "application/json";
    const headers = { "content-type": type, ...request.headers };
    return { ...request, headers, body: isForm ? String(body) : toJson(body) };
  };

  const asParsed = (text) => {
    try {
      return fromJson(text);
    } catch {
      return text;
    }
  };

  const asText = (bytes) => {
    const { TextDecoder } = host.web("text");
    try {
      return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
    } catch {
      host.refuse(TypeError, "undecoded_response", "a response is not UTF-8 text, so its `body` is inexact", "call its `bytes()` instead");
      return new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes);
    }
  };

  const httpError = (message) => Object.assign(new Error(message), { name: "HttpError" });

  // Return the result of `jobd.http.fetch`. Its `body` is decoded when it is first read.
  const resultOf = (answer, isBase64) => {
    const [sentText, base64] = isBase64 ? [null, answer.body] : [answer.body, answer.base64];
    const checkBody = () => {
      if (answer.body_error) throw httpError(answer.body_error);
    };
    const bytes = () => {
      checkBody();
      if (typeof base64 === "string") return Uint8Array.fromBase64(base64);
      if (answer.is_utf8) return new (host.web("text").TextEncoder)().encode(sentText);
      throw httpError("this response is only available as text; use fetch() to get its bytes");
    };
    const text = () => {
      checkBody();
      return sentText ?? asText(bytes());
    };
    const isJson = /[/+]json\b/i.test(answer.headers["content-type"] ?? "");
    let kept;
    return {
      url: answer.url,
      status: answer.status,
      ok: answer.status >= 200 && answer.status < 300,
      headers: answer.headers,
      get body() {
        kept ??= { body: isJson ? asParsed(text()) : text() };
        return kept.body;
      },
      set body(body) {
        kept = { body };
      },
      json: () => fromJson(text()),
      bytes,
    };
  };

  const fetch = async (url, options = {}) => {
    const { method = "GET", headers = {}, body, timeout, redirect = "follow", signal, ...rest } =
      options;
    warnOfIgnored("jobd.http.fetch", rest, Object.keys(rest));
    const head = { url: String(url), method, headers: headersOf(headers), timeout, redirect };
    const request = withBody(head, body);
    return resultOf(await send(request, signal), request.in_base64);
  };

  return { fetch, send, warnOfIgnored };
}
