// What a job's code finds, and how it is started: `ctx` and its functions.
(host) => {
  "use strict";
  const { TypeError } = globalThis;
  const { eval: evaluate } = globalThis; // called by another name, it sees what is global
  const { defineProperty, keys } = Object;
  const { toStringTag } = Symbol;
  const GENERATORS = { __proto__: null, GeneratorFunction: true, AsyncGeneratorFunction: true };
  let wanted; // the function to call, null for the usual ones
  let given; // the values of `ctx`
  let whole; // the promise of the top-level code and the entry function
  let output;
  let called; // the entry function, once this file has called it
  const ownCalls = []; // the first call that the top-level code made of `run`, and of `main`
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

  const ownCallOf = (run) => (ownCalls[0]?.run === run ? ownCalls[0] : ownCalls[1]?.run === run && ownCalls[1]);

  // `ModuleSet.entry` turns the script's own `main(…)` into `__jobd(main)(…)`.
  const watch = (run) => {
    if (wanted !== null || typeof run !== "function" || ownCallOf(run)) return run;
    return (...values) => {
      if (called === undefined) {
        const call = { run };
        ownCalls[ownCalls.length] = call;
        return (call.result = run(...values));
      }
      if (called === run && values.length === 0) {
        called = null; // warn once
        host.send("e", `warning: ${run.name}() runs a second time, because JobD calls it once the top-level code has ended. If that isn't intended, use \`await\` at the top level.`);
      }
      return run(...values);
    };
  };
  defineProperty(globalThis, "__jobd", { __proto__: null, value: watch });

  const exit = (code) => {
    host.send("q", `${code & 255} ${output ?? ""}`);
    throw new TypeError("the job has exited");
  };

  // Take what is known of the job, before any of its code runs.
  host.prepare = (text, hasLongInteger, needsProcess) => {
    const known = host.fromJson(text, hasLongInteger === "true");
    ({ function: wanted, isFire: host.loadsForFire, ...given } = known);
    host.startClock();
    host.job = given.job;
    if (needsProcess === "true") globalThis.process = { env: { ...given.env }, exit };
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
    } else if (GENERATORS[run[toStringTag]]) {
      throw new TypeError(`${run.name} is a generator, so calling it runs nothing; remove the \`*\``);
    } else {
      const ownCall = ownCallOf(run);
      called = run;
      const result = await (ownCall ? ownCall.result : run(makeContext()));
      if (result !== undefined) output = asJson(result);
    }
    host.send("d", output ?? "");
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
