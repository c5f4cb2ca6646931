// How values are shown in a log: texts as they are, errors with their stack, all else as JSON.
(host) => {
  "use strict";
  const { Error, RegExp, String } = globalThis;
  const CAUSES = 5; // that are shown of an error
  const said = { __proto__: null };

  const show = (value, causes = CAUSES) => {
    if (typeof value === "string") return value;
    if (value instanceof Error) {
      const text = `${value}\n${value.stack}`.trimEnd();
      if (value.cause === undefined || causes === 0) return text;
      return `${text}\nCaused by: ${show(value.cause, causes - 1)}`;
    }
    if (typeof value === "object" && value !== null && !(value instanceof RegExp)) {
      try {
        return host.toJson(value, () => {}) ?? String(value);
      } catch {
        return "[object]"; // it holds itself, for instance
      }
    }
    return String(value);
  };

  host.line = (values) => {
    let line = "";
    for (let i = 0; i < values.length; i += 1) line += (i ? " " : "") + show(values[i]);
    return line;
  };
  host.log = (...values) => host.send("o", host.line(values)); // to stdout
  host.warn = (...values) => host.send("e", host.line(values)); // to stderr

  const sayOnce = (line) => {
    if (!said[line]) host.send("j", line);
    said[line] = true;
  };
  // Log a fact on which nobody needs to act.
  host.note = (text) => sayOnce(`JobD: ${text}`);
  // Report a notice about the job, in the form of `actors/backends/reports/notice_lines.py`.
  host.notice = (code, text, remedy) => sayOnce(`\x1ewarning: ${text};\x1f ${remedy} [${code}]\x1e`);
  // Throw an error of a type, unless the job ignores the code. Then report a notice.
  host.refuse = (Type, code, text, remedy) => {
    if (!host.ignore?.includes(code)) throw new Type(`${text}; ${remedy}; to allow this, add \`ignore: [${code}]\``);
    host.notice(code, text, remedy);
  };
}
