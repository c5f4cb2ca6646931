// What a job's code finds, and how it is started: `ctx` and its functions.
(host) => {
  "use strict";
  const { ReferenceError, TypeError } = globalThis;
  const { eval: evaluate } = globalThis; // called by another name, it sees what is global
  const { defineProperty, keys } = Object;
  const { toStringTag } = Symbol;
  const GENERATORS = { __proto__: null, GeneratorFunction: true, AsyncGeneratorFunction: true };
  let wanted; // the function to call, null for the usual ones
  let given; // the values of `ctx`
  let whole; // the promise of the top-level code and the entry function
  let output;
  let controller;
  let loadFailure; // holds the error of the top-level code
  let isOnlyCaller = false; // JobD has called a function that the top-level code doesn't use
  let hasFinished = false;
  host.node = undefined; // `web/process.js`, if the code needs it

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

  const mayCallItself = () => wanted === null && !isOnlyCaller;

  // `ModuleSet.entry` rewrites the code so that it calls these functions.
  const hooks = {
    use: (run) => (mayCallItself() ? host.web("own_calls").use(run) : run),
    aside: (work) => (mayCallItself() ? host.web("own_calls").aside(work) : work),
    caught: () => host.web("own_calls").caught(),
    clears: (...timers) => {
      host.code.timersOfEntry = timers;
    },
    meta: (meta) => {
      if (wanted !== null) return meta;
      // JobD imports a module that has exports, so its code for a direct start must not run.
      if (!host.code.hasExports) meta.main = true;
      if (host.node && host.code.readsArguments) meta.url = `file://${host.code.path}`;
      return meta;
    },
  };
  defineProperty(globalThis, "__jobd", { __proto__: null, value: hooks });

  // Define just enough of CommonJS for `require.main === module`.
  const defineModule = () => {
    const module = { exports: {}, parent: wanted === null ? null : {} };
    const require = () => {
      throw new ReferenceError("require is not defined");
    };
    require.main = module.parent ?? module;
    Object.assign(globalThis, { module, require, exports: module.exports });
  };

  host.exit = (code) => host.send("q", `${code} ${output ?? ""}`);

  // A script for Node.js may return anything from its function, such as a client.
  const takeOwnResult = (result) => {
    if (result === undefined) return;
    try {
      output = asJson(result);
    } catch (error) {
      const text = `the function's result can't be the job's output: ${error.message}`;
      host.notice("result_not_json", text, "return a value that JSON.stringify accepts");
    }
    if (hasFinished) host.send("d", output ?? "");
  };

  // Take what is known of the job, before any of its code runs.
  host.prepare = (text, hasLongInteger, facts) => {
    const known = host.fromJson(text, hasLongInteger === "true");
    ({ function: wanted, isFire: host.loadsForFire, callsUnclearEntry: host.callsUnclearEntry, ignore: host.ignore, ...given } = known);
    host.startClock();
    host.job = given.job;
    host.env = given.env;
    host.fence = Number(given.env?.JOBD_FENCE);
    host.code = JSON.parse(facts);
    if (host.code.needsProcess) {
      host.node = host.web("process");
      globalThis.process = host.node.process;
    }
    if (host.callsUnclearEntry ? host.code.needsModule : host.code.onlyTestsIfMain) defineModule();
    if (wanted === null && host.code.handlesRejections) host.web("own_calls").watchHandlers();
  };

  // A `run` to which the script refers is a helper, if `main` is left to JobD.
  const entryName = (exports) => {
    if (find(exports, "run") == null) return "main";
    const { mentioned } = host.code;
    const isHelper = !host.callsUnclearEntry && mentioned.includes("run") && !mentioned.includes("main");
    return isHelper && typeof find(exports, "main") === "function" ? "main" : "run";
  };

  const callEntry = async (exports) => {
    host.loadsForFire = false;
    host.lookUp = (name) => named(exports, name);
    host.onLoad?.();
    const name = wanted ?? entryName(exports);
    const run = wanted === null ? find(exports, name) : named(exports, name);
    if (typeof run !== "function") return host.send("n", exportedFunctions(exports).join("\n"));
    if (GENERATORS[run[toStringTag]])
      throw new TypeError(`${run.name} is a generator, so calling it runs nothing; remove the \`*\``);
    const isMentioned = host.code.used.length > 0 || host.code.mentioned.length > 0;
    const mayBeOwn = wanted === null && (isMentioned || host.isLoaded("own_calls"));
    if (mayBeOwn && !(await host.web("own_calls").isLeftToJobd(name, run, takeOwnResult))) return;
    isOnlyCaller = !mayBeOwn;
    const result = await run(makeContext());
    if (result !== undefined) output = asJson(result);
  };

  // Call the entry function once the code has run.
  const start = async (loading, exports) => {
    try {
      await loading;
    } catch (error) {
      loadFailure = { error };
      if (!host.node?.forgivesError(error)) throw error;
    }
    if (loadFailure === undefined) await callEntry(exports);
    hasFinished = true;
    host.send("d", output ?? "");
    await host.node?.end();
  };
  host.start = (loading, exports) => {
    whole = start(loading, exports);
  };

  const fail = (error) => {
    host.node?.emitExit(1);
    throw error;
  };

  // An uncaught error fails the job, unless a listener on the global object or `process` takes it.
  host.rejected = (promise, reason, isHandled) => {
    if (isHandled) return host.scope?.handled(promise, reason);
    if (promise === whole) fail(reason);
    // The engine rejects a second promise with the error of a module's top-level code.
    if (loadFailure !== undefined && loadFailure.error === reason) return;
    if (host.scope?.forgivesRejection(promise, reason)) return;
    if (!host.node?.forgivesRejection(promise, reason)) fail(reason);
  };
  host.uncaught = (error) => {
    if (host.scope?.forgivesError(error)) return;
    if (!host.node?.forgivesError(error)) fail(error);
  };
}
