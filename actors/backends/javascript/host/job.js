// What a job's code finds, and how it is started: `ctx` and its functions.
(host) => {
  "use strict";
  const { Promise, TypeError } = globalThis;
  const { eval: evaluate } = globalThis; // called by another name, it sees what is global
  const { defineProperty, keys } = Object;
  const { toStringTag } = Symbol;
  const GENERATORS = { __proto__: null, GeneratorFunction: true, AsyncGeneratorFunction: true };
  let wanted; // the function to call, null for the usual ones
  let given; // the values of `ctx`
  let whole; // the promise of the top-level code and the entry function
  let output;
  let called; // the entry function, once this file has called it
  const ownEntries = []; // `run` and `main`, if the top-level code calls them itself
  let exitCode;
  let controller;

  const asJson = (value) => {
    const text = host.toJson(value);
    if (text === undefined) throw new TypeError(`a ${typeof value} can't be an output: it isn't JSON`);
    return text;
  };

  const makeContext = () => ({
    ...given,
    log: host.log,
    setOutput: (value) => {
      output = asJson(value);
    },
    heartbeat: () => host.send("h", ""),
    get streams() {
      return host.web("jobd").ofBatch(given.env?.JOBD_STREAM_TOKEN);
    },
    get signal() {
      if (controller === undefined) {
        controller = new (host.web("events").AbortController)();
        host.send("s", ""); // a job that listens may finish within its grace
      }
      return controller.signal;
    },
  });
  host.abort = () => controller.abort();

  // A script's functions are global, a module's are those that it exports.
  const find = (exports, name) => {
    if (exports !== undefined) return exports[name];
    try {
      return evaluate(name);
    } catch {
      return undefined;
    }
  };

  const named = (exports, name) => {
    const found = find(exports, name);
    if (typeof found === "function") return found;
    throw new TypeError(
      exports === undefined
        ? `the code defines no function ${name}`
        : `the module exports no function ${name}; write \`export\` before it`,
    );
  };

  const functionsOf = (object) => keys(object).filter((name) => typeof object[name] === "function");

  // Return the names of the functions that a module exports, also within its default export.
  const exportedFunctions = (exports = {}) => {
    const isObject = typeof exports.default === "object" && exports.default !== null;
    const methods = isObject ? functionsOf(exports.default) : [];
    return [...functionsOf(exports), ...methods.map((name) => `default.${name}`)];
  };

  const ownEntryOf = (run) => {
    for (let i = 0; i < ownEntries.length; i++) if (ownEntries[i].run === run) return ownEntries[i];
  };

  // Make a script's own call. Its errors are the script's, and its first success gives the output.
  const callOwn = (entry, values) => {
    const { run } = entry;
    if (entry.running !== undefined || entry.hasResult) return run(...values);
    let settle;
    entry.running = new Promise((resolve) => (settle = resolve));
    const failed = (error) => {
      entry.running = undefined;
      settle();
      throw error;
    };
    const succeeded = (result) => {
      entry.hasResult = true;
      entry.result = result;
      settle();
      entry.onLateResult?.(result);
      return result;
    };
    let result;
    try {
      result = run(...values);
    } catch (error) {
      failed(error);
    }
    return result instanceof Promise ? result.then(succeeded, failed) : succeeded(result);
  };

  // `ModuleSet.entry` turns the script's own `main(…)` into `__jobd(main)(…)`.
  const watch = (run) => {
    if (wanted !== null || typeof run !== "function") return run;
    if (called === undefined && !ownEntryOf(run)) ownEntries[ownEntries.length] = { __proto__: null, run };
    const entry = ownEntryOf(run);
    if (entry?.running !== undefined) return run;
    if (entry) return (...values) => callOwn(entry, values);
    return (...values) => {
      if (called === run && values.length === 0) {
        called = null; // warn once
        host.send("e", `warning: ${run.name}() runs a second time, because JobD calls it once the top-level code has ended. If that isn't intended, use \`await\` at the top level.`);
      }
      return run(...values);
    };
  };
  defineProperty(globalThis, "__jobd", { __proto__: null, value: watch });

  const makeProcess = () => ({
    env: { ...given.env },
    exit(code = exitCode) {
      host.send("q", `${code & 255} ${output ?? ""}`);
      throw new TypeError("the job has exited");
    },
    get exitCode() {
      return exitCode;
    },
    set exitCode(code) {
      if ((code ?? 0) % 1 !== 0) throw new TypeError(`process.exitCode must be an integer, not ${code}`);
      exitCode = code;
      host.send("z", `${code & 255}`);
    },
  });

  const finish = (result) => {
    if (result !== undefined) output = asJson(result);
    host.send("d", output ?? "");
  };

  // Take what is known of the job, before any of its code runs.
  host.prepare = (text, hasLongInteger, needsProcess) => {
    const known = host.fromJson(text, hasLongInteger === "true");
    ({ function: wanted, isFire: host.loadsForFire, ...given } = known);
    host.startClock();
    host.job = given.job;
    if (needsProcess === "true") globalThis.process = makeProcess();
    host.fence = Number(given.env?.JOBD_FENCE);
  };

  // Call the entry function once the code has run.
  const start = async (loading, exports) => {
    await loading;
    host.loadsForFire = false;
    host.lookUp = (name) => named(exports, name);
    host.onLoad?.();
    const run =
      wanted === null ? (find(exports, "run") ?? find(exports, "main")) : named(exports, wanted);
    if (typeof run !== "function") {
      host.send("n", exportedFunctions(exports).join("\n"));
      finish();
    } else if (GENERATORS[run[toStringTag]]) {
      throw new TypeError(`${run.name} is a generator, so calling it runs nothing; remove the \`*\``);
    } else {
      called = run;
      const entry = ownEntryOf(run);
      if (!entry) return finish(await run(makeContext()));
      await entry.running;
      // Without a result, the script has handled an error or hasn't made its call yet.
      if (!entry.hasResult) entry.onLateResult = finish;
      finish(entry.hasResult ? await entry.result : undefined);
    }
  };
  host.start = (loading, exports) => {
    whole = start(loading, exports);
  };

  // An uncaught error fails the job, unless a listener for the events of `web/scope.js` prevents it.
  host.rejected = (promise, reason, isHandled) => {
    if (isHandled) host.scope?.handled(promise, reason);
    else if (promise === whole || !host.scope?.forgivesRejection(promise, reason)) throw reason;
  };
  host.uncaught = (error) => {
    if (!host.scope?.forgivesError(error)) throw error;
  };
}
