// Timers. A job goes on until its timers have run or were cleared.
(host) => {
  "use strict";
  const intervals = new Map(); // the number that a script has, to that of the next timer

  const callable = (callback) => {
    if (typeof callback !== "function") throw new TypeError("a timer needs a function to call");
    return callback;
  };
  const clear = (id) => {
    host.stop(intervals.get(id) ?? id);
    intervals.delete(id);
  };

  return {
    setTimeout: (callback, ms, ...args) => {
      callable(callback);
      return host.after(ms, () => callback(...args));
    },
    setInterval: (callback, ms, ...args) => {
      callable(callback);
      const again = () => {
        intervals.set(id, host.after(ms, again)); // so that the callback can clear it
        callback(...args);
      };
      const id = host.after(ms, again);
      intervals.set(id, id);
      return id;
    },
    setImmediate: (callback, ...args) => host.after(0, () => callable(callback)(...args)),
    clearTimeout: clear,
    clearInterval: clear,
    clearImmediate: clear,
  };
}
