// Timers. A job goes on until its timers have run, were cleared or are unreferenced.
//
// A timer is a number, as in browsers. Packages also call the methods that timers have in Node.js,
// so `Number.prototype` offers them for the numbers of timers, and for no other number.
(host) => {
  "use strict";
  // Far enough from the small numbers in a job's data, but near enough to clear all in a loop.
  const FIRST = 70_001;
  const pending = new Map(); // by number: the host's timer, and whether it holds up the job
  let next = FIRST;
  let isIgnored; // a test for the timers that don't hold up the job for now, despite their `hasRef`
  let label; // for the timers that are being set

  const holdsUp = (timer) => timer.hasRef && !isIgnored?.(timer);

  const ignore = (test) => {
    isIgnored = test;
    for (const timer of pending.values()) host.inBackground(timer.current, !holdsUp(timer));
  };

  const withLabel = (given, work) => {
    const outer = label;
    label = given;
    try {
      return work();
    } finally {
      label = outer;
    }
  };

  const callable = (callback) => {
    if (typeof callback !== "function") throw new TypeError("a timer needs a function to call");
    return callback;
  };

  const start = (ms, callback, isInterval) => {
    const id = next;
    const timer = { id, isInterval, label, hasRef: true };
    const what = host.withStack(isInterval ? "an interval" : "a timer");
    const arm = () => {
      timer.current = host.after(ms, fire, what);
      if (!holdsUp(timer)) host.inBackground(timer.current, true);
    };
    const fire = () => {
      if (isInterval) arm(); // first, so that the callback can clear it
      else pending.delete(id);
      callback();
    };
    arm();
    pending.set(id, timer);
    next += 1;
    return id;
  };

  const clear = (given) => {
    const id = typeof given === "string" ? +given : given;
    host.stop(pending.get(id)?.current);
    pending.delete(id);
  };

  const refer = (id, hasRef) => {
    const timer = pending.get(id);
    if (timer !== undefined) {
      timer.hasRef = hasRef;
      host.inBackground(timer.current, !holdsUp(timer));
    }
    return id;
  };

  const offer = (name, method) =>
    Reflect.defineProperty(Number.prototype, name, {
      configurable: true,
      get() {
        const isTimer = Number.isInteger(this) && this >= FIRST && this < next;
        return isTimer ? () => method(this) : undefined;
      },
      set(value) {
        Reflect.defineProperty(Object(this), name, { value, writable: true, configurable: true });
      },
    });
  const methods = {
    ref: (id) => refer(id, true),
    unref: (id) => refer(id, false),
    hasRef: (id) => pending.get(id)?.hasRef ?? false,
  };
  for (const name in methods) if (!(name in Number.prototype)) offer(name, methods[name]);

  const bound = (callback, args) => () => callback(...args);
  return {
    ignore,
    withLabel,
    setTimeout: (callback, ms, ...args) => start(ms, bound(callable(callback), args), false),
    setInterval: (callback, ms, ...args) => start(ms, bound(callable(callback), args), true),
    setImmediate: (callback, ...args) => start(0, () => callable(callback)(...args), false),
    clearTimeout: clear,
    clearInterval: clear,
    clearImmediate: clear,
  };
}
