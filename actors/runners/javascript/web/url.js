// URL and URLSearchParams, as https://url.spec.whatwg.org describes them.
(host) => {
  "use strict";
  const PORTS = {
    __proto__: null,
    http: "80",
    https: "443",
    ws: "80",
    wss: "443",
    ftp: "21",
    file: "",
  };

  // What is written as `%XX` in each part.
  const CONTROL = /[^\x20-\x7e]/gu;
  const FRAGMENT = /[^\x21-\x7e]|["<>`]/gu;
  const QUERY = /[^\x21-\x7e]|["#<>]/gu;
  const SPECIAL_QUERY = /[^\x21-\x7e]|["#<>']/gu;
  const PATH = /[^\x21-\x7e]|["#<>?^`{}]/gu;
  const USER = /[^\x21-\x7e]|["#<>?^`{}/:;=@[\\\]|]/gu;
  const FORM = /[^\w*.-]/gu;
  const FORBIDDEN = /[\0\t\n\r #/:<>?@[\\\]^|]/;
  const FORBIDDEN_IN_DOMAIN = /[\0-\x20#%/:<>?@[\\\]^|\x7f]/;

  const escapeOne = (character) =>
    character < "\x80"
      ? `%${character.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0")}`
      : encodeURIComponent(character);
  const escape = (text, characters) => text.toWellFormed().replace(characters, escapeOne);
  const unescape = (text) => {
    try {
      return decodeURIComponent(text);
    } catch {
      const { TextDecoder, TextEncoder } = host.web("text");
      const given = new TextEncoder().encode(text);
      const bytes = new Uint8Array(given.length);
      let size = 0;
      for (let at = 0; at < given.length; at += 1) {
        const hex = String.fromCharCode(given[at + 1], given[at + 2]);
        const isEscape = given[at] === 0x25 && /^[\da-f]{2}$/i.test(hex);
        bytes[size] = isEscape ? parseInt(hex, 16) : given[at];
        if (isEscape) at += 2;
        size += 1;
      }
      return new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes.subarray(0, size));
    }
  };

  // -- hosts

  const INVALID = {}; // thrown inside, and never seen outside
  const fail = () => {
    throw INVALID;
  };

  // A label in other letters than ASCII, by Punycode (RFC 3492).
  const DIGITS = "abcdefghijklmnopqrstuvwxyz0123456789";
  const punycode = (label) => {
    const points = Array.from(label, (character) => character.codePointAt(0));
    let output = points
      .filter((point) => point < 128)
      .map((point) => String.fromCharCode(point))
      .join("");
    let done = output.length;
    const basic = done;
    if (basic > 0) output += "-";
    let n = 128;
    let delta = 0;
    let bias = 72;
    while (done < points.length) {
      const next = Math.min(...points.filter((point) => point >= n));
      delta += (next - n) * (done + 1);
      n = next;
      for (const point of points) {
        if (point < n) delta += 1;
        if (point !== n) continue;
        let rest = delta;
        for (let k = 36; ; k += 36) {
          const threshold = Math.min(Math.max(k - bias, 1), 26);
          if (rest < threshold) break;
          output += DIGITS[threshold + ((rest - threshold) % (36 - threshold))];
          rest = Math.floor((rest - threshold) / (36 - threshold));
        }
        output += DIGITS[rest];
        delta = Math.floor(delta / (done === basic ? 700 : 2));
        done += 1;
        delta += Math.floor(delta / done);
        let k = 0;
        for (; delta > 455; k += 36) delta = Math.floor(delta / 35);
        bias = k + Math.floor((36 * delta) / (delta + 38));
        delta = 0;
      }
      delta += 1;
      n += 1;
    }
    return `xn--${output}`;
  };

  const toAscii = (domain) => {
    if (/^[\x21-\x7e]*$/.test(domain)) return domain.toLowerCase();
    const plain = domain
      .normalize("NFKC")
      .toLowerCase()
      .normalize("NFKC")
      .replace(/[\u3002\uff0e\uff61]/g, ".");
    if (/[\p{Co}\p{Cs}\ufdd0-\ufdef\ufffd]/u.test(plain)) fail();
    const labels = plain.replace(/[\xad\u200b\u2060\ufeff\ufe00-\ufe0f]/g, "").split(".");
    return labels.map((label) => (/^[\0-\x7f]*$/.test(label) ? label : punycode(label))).join(".");
  };

  const parseIPv4 = (domain) => {
    const parts = domain.replace(/\.$/, "").split(".");
    if (!/^(\d+|0x[\da-f]*)$/i.test(parts.at(-1))) return domain;
    if (parts.length > 4) fail();
    const numbers = parts.map((part) => {
      if (/^0x[\da-f]*$/i.test(part)) return parseInt(part.slice(2) || "0", 16);
      if (/^0[0-7]*$/.test(part)) return parseInt(part, 8);
      return /^[1-9]\d*$/.test(part) ? Number(part) : fail();
    });
    const last = numbers.pop();
    if (numbers.some((number) => number > 255) || last >= 256 ** (4 - numbers.length)) fail();
    const value = numbers.reduce((sum, number, at) => sum + number * 256 ** (3 - at), last);
    return [24, 16, 8, 0].map((bits) => Math.floor(value / 2 ** bits) % 256).join(".");
  };

  const parseIPv6 = (text) => {
    const embedded = /^(.*:)(\d+)\.(\d+)\.(\d+)\.(\d+)$/.exec(text);
    let plain = text;
    if (embedded !== null) {
      const [a, b, c, d] = embedded
        .slice(2)
        .map((part) => (part > 255 || /^0\d/.test(part) ? fail() : Number(part)));
      plain = `${embedded[1]}${(a * 256 + b).toString(16)}:${(c * 256 + d).toString(16)}`;
    }
    const halves = plain.split("::").map((half) => (half === "" ? [] : half.split(":")));
    const given = halves.flat();
    if (halves.length > 2 || given.some((piece) => !/^[\da-f]{1,4}$/i.test(piece))) fail();
    if (halves.length === 2 ? given.length > 7 : given.length !== 8) fail();
    const zeros = halves.length === 2 ? new Array(8 - given.length).fill("0") : [];
    const pieces = [...halves[0], ...zeros, ...(halves[1] ?? [])].map((piece) =>
      parseInt(piece, 16).toString(16),
    );
    const runs = [...pieces.join(":").matchAll(/(?<![^:])0(:0)+(?![^:])/g)];
    const longest = runs.reduce(
      (best, run) => (run[0].length > (best?.[0].length ?? 0) ? run : best),
      null,
    );
    if (longest === null) return `[${pieces.join(":")}]`;
    const joined = pieces.join(":");
    const before = joined.slice(0, longest.index).replace(/:$/, "");
    const after = joined.slice(longest.index + longest[0].length).replace(/^:/, "");
    return `[${before}::${after}]`;
  };

  const parseHost = (text, isSpecial) => {
    if (text[0] === "[") return text.at(-1) === "]" ? parseIPv6(text.slice(1, -1)) : fail();
    if (!isSpecial) return FORBIDDEN.test(text) ? fail() : escape(text, CONTROL);
    let domain;
    try {
      domain = toAscii(decodeURIComponent(text));
    } catch {
      fail();
    }
    return domain === "" || FORBIDDEN_IN_DOMAIN.test(domain) ? fail() : parseIPv4(domain);
  };

  // -- the parts of a URL: `path` is a list, or a text where slashes mean nothing

  const isDrive = (segment) => /^[a-z][:|]$/i.test(segment);
  const startsWithDrive = (text) => /^[a-z][:|](?:[/\\]|$)/i.test(text);

  const isSpecial = (url) => url.scheme in PORTS;

  const shorten = (url) => {
    if (url.scheme !== "file" || url.path.length !== 1 || !/^[a-z]:$/i.test(url.path[0]))
      url.path.pop();
  };

  const parsePath = (url, text) => {
    const segments = (isSpecial(url) ? text.replaceAll("\\", "/") : text).split("/");
    segments.forEach((segment, at) => {
      const isLast = at === segments.length - 1;
      const plain = segment.replace(/%2e/gi, ".");
      if (plain === "..") {
        shorten(url);
        if (isLast) url.path.push("");
      } else if (plain === ".") {
        if (isLast) url.path.push("");
      } else if (url.scheme === "file" && url.path.length === 0 && isDrive(segment)) {
        url.path.push(`${segment[0]}:`);
      } else {
        url.path.push(escape(segment, PATH));
      }
    });
  };

  const parsePort = (url, text) => {
    if (!/^\d*$/.test(text) || Number(text) > 65535) fail();
    url.port =
      text === "" || String(Number(text)) === PORTS[url.scheme] ? "" : String(Number(text));
  };

  // Read `user:password@host:port/path`.
  const parseAuthority = (url, text) => {
    const end = text.search(isSpecial(url) ? /[/\\]/ : /\//);
    const authority = end < 0 ? text : text.slice(0, end);
    const at = authority.lastIndexOf("@");
    if (at >= 0) {
      const [, user, password = ""] = /^([^:]*)(?::(.*))?$/s.exec(authority.slice(0, at));
      url.username = escape(user, USER);
      url.password = escape(password, USER);
    }
    const [, name, port] =
      /^((?:\[[^\]]*\]|[^:[])*)(?::(.*))?$/s.exec(authority.slice(at + 1)) ?? fail();
    if (name === "" && (isSpecial(url) || at >= 0 || port !== undefined)) fail();
    url.host = name === "" ? "" : parseHost(name, isSpecial(url));
    parsePort(url, port ?? "");
    if (end >= 0) parsePath(url, text.slice(end + 1));
    else if (isSpecial(url)) url.path.push("");
  };

  const parseFile = (url, text, base) => {
    const rest = text.replaceAll("\\", "/");
    url.host = "";
    if (rest.startsWith("//")) {
      const [, name, path] = /^([^/]*)(.*)$/s.exec(rest.slice(2));
      if (isDrive(name)) return parsePath(url, rest.slice(2));
      if (name !== "") url.host = parseHost(name, true).replace(/^localhost$/, "");
      return parsePath(url, path.slice(1));
    }
    if (base?.scheme !== "file") return parsePath(url, rest.replace(/^\//, ""));
    url.host = base.host;
    if (rest[0] === "/") {
      if (!startsWithDrive(rest.slice(1)) && /^[a-z]:$/i.test(base.path[0] ?? ""))
        url.path.push(base.path[0]);
      return parsePath(url, rest.slice(1));
    }
    return startsWithDrive(rest) ? parsePath(url, rest) : parseRelative(url, rest, base);
  };

  const parseRelative = (url, text, base) => {
    url.path = [...base.path];
    if (text === "") {
      url.query ??= base.query;
      return;
    }
    shorten(url);
    parsePath(url, text);
  };

  const clean = (text) => String(text).replace(/[\t\n\r]/g, "");

  const parse = (input, base) => {
    const text = clean(input.replace(/^[\0-\x20]+|[\0-\x20]+$/g, ""));
    const [, beforeFragment, fragment] = /^([^#]*)(?:#(.*))?$/s.exec(text);
    const [, beforeQuery, query] = /^([^?]*)(?:\?(.*))?$/s.exec(beforeFragment);
    const [, scheme, rest] = /^(?:([a-z][a-z\d+.-]*):)?(.*)$/is.exec(beforeQuery);
    const url = {
      scheme: scheme?.toLowerCase() ?? base?.scheme,
      username: "",
      password: "",
      host: null,
      port: "",
      path: [],
    };
    if (
      scheme === undefined &&
      (base === null ||
        (typeof base.path === "string" &&
          (rest !== "" || query !== undefined || fragment === undefined)))
    )
      fail();
    url.query = query === undefined ? null : escape(query, isSpecial(url) ? SPECIAL_QUERY : QUERY);
    url.fragment = fragment === undefined ? null : escape(fragment, FRAGMENT);
    const isRelative =
      scheme === undefined ||
      (isSpecial(url) && base?.scheme === url.scheme && !/^[/\\]{2}/.test(rest));

    if (url.scheme === "file") parseFile(url, rest, base);
    else if (isSpecial(url) && (!isRelative || /^[/\\]{2}/.test(rest)))
      parseAuthority(url, rest.replace(/^[/\\]+/, ""));
    else if (rest.startsWith("//")) parseAuthority(url, rest.slice(2));
    else if (isRelative) {
      const { username, password, host: name, port } = base;
      Object.assign(url, { username, password, host: name, port });
      if (typeof base.path === "string") Object.assign(url, { path: base.path, query: base.query });
      else if (rest[0] === "/" || (isSpecial(url) && rest[0] === "\\"))
        parsePath(url, rest.slice(1));
      else parseRelative(url, rest, base);
    } else if (rest[0] === "/") parsePath(url, rest.slice(1));
    else
      url.path = escape(rest, CONTROL).replace(
        / $/,
        query === undefined && fragment === undefined ? "" : "%20",
      );
    return url;
  };

  const pathOf = (url) =>
    typeof url.path === "string" ? url.path : url.path.map((segment) => `/${segment}`).join("");

  const hrefOf = (url) => {
    let text = `${url.scheme}:`;
    if (url.host !== null) {
      text += "//";
      if (url.username !== "" || url.password !== "") {
        text += `${url.username}${url.password === "" ? "" : `:${url.password}`}@`;
      }
      text += url.host + (url.port === "" ? "" : `:${url.port}`);
    } else if (url.path.length > 1 && url.path[0] === "") text += "/.";
    text += pathOf(url);
    if (url.query !== null) text += `?${url.query}`;
    return url.fragment === null ? text : `${text}#${url.fragment}`;
  };

  // -- queries

  const parseForm = (text) =>
    text
      .split("&")
      .filter((pair) => pair !== "")
      .map((pair) => {
        const [, name, value = ""] = /^([^=]*)(?:=(.*))?$/s.exec(pair.replaceAll("+", " "));
        return [unescape(name), unescape(value)];
      });
  const formOf = (text) => escape(text, FORM).replaceAll("%20", "+");
  const wellFormed = (value) => String(value).toWellFormed();

  let follow; // have a URL change with its parameters
  let replace; // have parameters change with their URL
  class URLSearchParams {
    #pairs = [];
    #changed = () => {};
    static {
      follow = (params, changed) => {
        params.#changed = changed;
      };
      replace = (params, text) => {
        params.#pairs = parseForm(text);
      };
    }
    constructor(init = "") {
      if (typeof init !== "object" || init === null) {
        this.#pairs = parseForm(wellFormed(init).replace(/^\?/, ""));
        return;
      }
      const pairs =
        typeof init[Symbol.iterator] === "function"
          ? Array.from(init, (pair) => [...pair])
          : Object.entries(init);
      if (pairs.some((pair) => pair.length !== 2))
        throw new TypeError("each parameter must be a [name, value] pair");
      this.#pairs = pairs.map((pair) => pair.map(wellFormed));
    }
    get size() {
      return this.#pairs.length;
    }
    append(name, value) {
      this.#pairs.push([wellFormed(name), wellFormed(value)]);
      this.#changed();
    }
    delete(name, value) {
      this.#pairs = this.#pairs.filter((pair) => !this.#matches(pair, name, value));
      this.#changed();
    }
    get(name) {
      return this.#pairs.find((pair) => this.#matches(pair, name))?.[1] ?? null;
    }
    getAll(name) {
      return this.#pairs.filter((pair) => this.#matches(pair, name)).map((pair) => pair[1]);
    }
    has(name, value) {
      return this.#pairs.some((pair) => this.#matches(pair, name, value));
    }
    set(name, value) {
      const at = this.#pairs.findIndex((pair) => this.#matches(pair, name));
      if (at < 0) this.#pairs.push([wellFormed(name), wellFormed(value)]);
      else {
        this.#pairs[at][1] = wellFormed(value);
        this.#pairs = this.#pairs.filter(
          (pair, other) => other <= at || !this.#matches(pair, name),
        );
      }
      this.#changed();
    }
    sort() {
      this.#pairs.sort(([a], [b]) => (a < b ? -1 : Number(a > b)));
      this.#changed();
    }
    forEach(callback, self) {
      for (const [name, value] of this) callback.call(self, value, name, this);
    }
    *entries() {
      for (let at = 0; at < this.#pairs.length; at += 1) yield [...this.#pairs[at]];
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
    toString() {
      return this.#pairs.map(([name, value]) => `${formOf(name)}=${formOf(value)}`).join("&");
    }
    #matches([name, value], wantedName, wantedValue) {
      return (
        name === wellFormed(wantedName) &&
        (wantedValue === undefined || value === wellFormed(wantedValue))
      );
    }
  }

  class URL {
    #url;
    #params = new URLSearchParams();
    constructor(input, base) {
      try {
        this.#url = parse(
          wellFormed(input),
          base === undefined ? null : parse(wellFormed(base), null),
        );
      } catch (error) {
        throw error === INVALID ? new TypeError(`Invalid URL: ${input}`) : error;
      }
      replace(this.#params, this.#url.query ?? "");
      follow(this.#params, () => {
        this.#url.query = String(this.#params) || null;
      });
    }
    static canParse(input, base) {
      return URL.parse(input, base) !== null;
    }
    static parse(input, base) {
      try {
        return new URL(input, base);
      } catch {
        return null;
      }
    }
    get href() {
      return hrefOf(this.#url);
    }
    set href(text) {
      this.#url = new URL(text).#url;
      replace(this.#params, this.#url.query ?? "");
    }
    get origin() {
      const { scheme, path } = this.#url;
      if (scheme === "blob") return /^https?:/.test(path) ? new URL(path).origin : "null";
      return isSpecial(this.#url) && scheme !== "file" ? `${scheme}://${this.host}` : "null";
    }
    get protocol() {
      return `${this.#url.scheme}:`;
    }
    set protocol(text) {
      const scheme = /^([a-z][a-z\d+.-]*)(?::|$)/i.exec(text)?.[1].toLowerCase();
      if (scheme === undefined || scheme in PORTS !== isSpecial(this.#url)) return;
      if (scheme === "file" && (this.username || this.password || this.port)) return;
      if (this.#url.scheme === "file" && this.#url.host === "") return;
      this.#url.scheme = scheme;
      if (this.port === PORTS[scheme]) this.#url.port = "";
    }
    get username() {
      return this.#url.username;
    }
    set username(text) {
      if (this.#hasAuthority()) this.#url.username = escape(String(text), USER);
    }
    get password() {
      return this.#url.password;
    }
    set password(text) {
      if (this.#hasAuthority()) this.#url.password = escape(String(text), USER);
    }
    get host() {
      return this.hostname + (this.port === "" ? "" : `:${this.port}`);
    }
    set host(text) {
      const [, name, port] = /^((?:\[[^\]]*\]|[^:[/\\?#])*)(?::(\d*))?/.exec(clean(text));
      this.hostname = this.#url.scheme === "file" ? text : name;
      if (port) this.port = port;
    }
    get hostname() {
      return this.#url.host ?? "";
    }
    set hostname(text) {
      const name = /^[^/\\?#]*/.exec(clean(text))[0];
      const isFile = this.#url.scheme === "file";
      if (typeof this.#url.path === "string" || /^[^[]*:/.test(name)) return;
      if (
        name === "" &&
        !isFile &&
        (isSpecial(this.#url) || this.username || this.password || this.port)
      )
        return;
      this.#keep(() => {
        const host = name === "" ? "" : parseHost(name, isSpecial(this.#url));
        this.#url.host = isFile && host === "localhost" ? "" : host;
      });
    }
    get port() {
      return this.#url.port;
    }
    set port(text) {
      const [digits] = /^\d*/.exec(clean(text));
      if (this.#hasAuthority() && (digits !== "" || text === ""))
        this.#keep(() => parsePort(this.#url, digits));
    }
    get pathname() {
      return pathOf(this.#url);
    }
    set pathname(text) {
      if (typeof this.#url.path === "string") return;
      this.#url.path = [];
      if (text === "" && !isSpecial(this.#url)) return;
      parsePath(this.#url, clean(text).replace(isSpecial(this.#url) ? /^[/\\]/ : /^\//, ""));
    }
    get search() {
      return this.#url.query ? `?${this.#url.query}` : "";
    }
    set search(text) {
      const query = clean(text).replace(/^\?/, "");
      this.#url.query =
        text === "" ? null : escape(query, isSpecial(this.#url) ? SPECIAL_QUERY : QUERY);
      replace(this.#params, query);
    }
    get searchParams() {
      return this.#params;
    }
    get hash() {
      return this.#url.fragment ? `#${this.#url.fragment}` : "";
    }
    set hash(text) {
      this.#url.fragment = text === "" ? null : escape(clean(text).replace(/^#/, ""), FRAGMENT);
    }
    toString() {
      return this.href;
    }
    toJSON() {
      return this.href;
    }
    #hasAuthority() {
      return Boolean(this.#url.host) && this.#url.scheme !== "file";
    }
    // Change a part; one that is wrong leaves the URL as it was.
    #keep(change) {
      try {
        change();
      } catch (error) {
        if (error !== INVALID) throw error;
      }
    }
  }

  return { URL, URLSearchParams };
}
