// console: what it logs goes to the job's log, warnings and errors to its stderr.
(host) => {
  "use strict";
  const counts = new Map();
  const timers = new Map();
  let indent = "";

  // Fill in `%s` and the like; what is left over follows.
  const format = (values) => {
    const [first, ...rest] = values;
    if (typeof first !== "string" || rest.length === 0) return values;
    const text = first.replace(/%([sdifoOjc%])/g, (whole, kind) => {
      if (kind === "%") return "%";
      if (rest.length === 0) return whole;
      const value = rest.shift();
      if (kind === "c") return ""; // a style
      if (kind === "i") return `${parseInt(value, 10)}`;
      if (kind === "d" || kind === "f") return `${Number(value)}`;
      return host.line([value]);
    });
    return [text, ...rest];
  };
  const writer =
    (write) =>
    (...values) => {
      const line = host.line(format(values));
      write(indent === "" ? line : indent + line.replaceAll("\n", `\n${indent}`));
    };
  const log = writer(host.log);
  const warn = writer(host.warn);

  const elapsed = (label) => {
    const started = timers.get(label);
    return started === undefined
      ? undefined
      : `${label}: ${(host.now() - started).toFixed(3)} ms`;
  };
  const group = (...values) => {
    if (values.length > 0) log(...values);
    indent += "  ";
  };
  const table = (rows, wanted) => {
    if (typeof rows !== "object" || rows === null) return log(rows);
    const cells = Object.entries(rows).map(([key, row]) =>
      typeof row === "object" && row !== null ? { "": key, ...row } : { "": key, Values: row },
    );
    const columns = [...new Set(["", ...(wanted ?? cells.flatMap(Object.keys))])].map(String);
    const texts = [
      columns,
      ...cells.map((row) => columns.map((name) => (name in row ? host.line([row[name]]) : ""))),
    ];
    const widths = columns.map((_, at) => Math.max(...texts.map((row) => row[at].length)));
    for (const row of texts)
      log(
        row
          .map((text, at) => text.padEnd(widths[at]))
          .join("  ")
          .trimEnd(),
      );
  };

  return {
    console: {
      log,
      info: log,
      debug: log,
      dir: (value) => log(value),
      dirxml: log,
      table,
      clear: () => {
        indent = "";
      },
      warn,
      error: warn,
      trace: (...values) => warn(...format(["Trace:", ...values]), `\n${new Error().stack}`),
      assert: (isTrue, ...values) => {
        if (!isTrue) warn("Assertion failed", ...values);
      },
      group,
      groupCollapsed: group,
      groupEnd: () => {
        indent = indent.slice(2);
      },
      count: (label = "default") => {
        counts.set(label, (counts.get(label) ?? 0) + 1);
        log(`${label}: ${counts.get(label)}`);
      },
      countReset: (label = "default") => counts.delete(label),
      time: (label = "default") => timers.set(label, host.now()),
      timeLog: (label = "default", ...values) =>
        log(elapsed(label) ?? `there is no timer ${label}`, ...values),
      timeEnd: (label = "default") => {
        log(elapsed(label) ?? `there is no timer ${label}`);
        timers.delete(label);
      },
    },
  };
}
