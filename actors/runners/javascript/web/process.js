// The part of Node's `process` that scripts use to read their settings, to print and to end.
(host) => {
  "use strict";
  const listeners = new Map(); // by event
  let exitCode;
  let isExiting = false;

  const listenersOf = (event) => listeners.get(event) ?? [];

  const add = (event, callback, isOnce) => {
    if (typeof callback !== "function") throw new TypeError("a listener must be a function");
    host.web("scope"); // which reports the errors of microtasks
    listeners.set(event, [...listenersOf(event), { callback, isOnce }]);
    return process;
  };

  const keep = (event, isKept) => {
    listeners.set(event, listenersOf(event).filter(isKept));
    return process;
  };

  // Call an event's listeners, and return whether it had any.
  const emit = (event, ...values) => {
    const current = listenersOf(event);
    keep(event, (listener) => !listener.isOnce);
    for (const { callback } of current) callback.apply(process, values);
    return current.length > 0;
  };

  const emitExit = (code) => {
    if (isExiting) return;
    isExiting = true;
    emit("exit", Number(code ?? 0));
  };

  const stream = (number) => ({
    write(data, ...rest) {
      const text = typeof data === "string" ? data : new (host.web("text").TextDecoder)().decode(data);
      host.send("r", `${number}${text}`);
      if (typeof rest.at(-1) === "function") queueMicrotask(rest.at(-1));
      return true;
    },
  });

  const on = (event, callback) => add(event, callback, false);
  const off = (event, callback) => keep(event, (listener) => listener.callback !== callback);
  const process = {
    env: { ...host.env },
    argv: ["jobd", host.code.path],
    version: "", // packages read these two to tell whether this is Node.js
    versions: {},
    stdout: stream(1),
    stderr: stream(2),
    on,
    off,
    addListener: on,
    removeListener: off,
    once: (event, callback) => add(event, callback, true),
    nextTick: (callback, ...values) => queueMicrotask(() => callback(...values)),
    exit(code = exitCode) {
      exitCode = code;
      emitExit(code);
      host.exit(exitCode & 255);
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
  };

  // Emit the last events, once the job has nothing left to do.
  const end = async () => {
    await host.idle();
    if (listeners.size === 0) return;
    let begun;
    do {
      begun = host.countBegun();
      emit("beforeExit", Number(exitCode ?? 0));
      await host.idle();
    } while (host.countBegun() > begun + 1); // a listener has begun more work than this wait
    emitExit(exitCode);
    host.send("l", "");
  };

  const forgivesError = (error, origin = "uncaughtException") => emit("uncaughtException", error, origin);

  const forgivesRejection = (promise, reason) => {
    try {
      if (emit("unhandledRejection", reason, promise)) return true;
    } catch (error) {
      host.uncaught(error);
      return true;
    }
    return forgivesError(reason, "unhandledRejection");
  };

  return { process, end, emitExit, forgivesError, forgivesRejection };
}
