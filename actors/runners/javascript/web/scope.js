// The global scope: `self`, `navigator`, and the events for errors that nothing has caught.
(host) => {
  "use strict";
  const { Event, EventTarget } = host.web("events");
  const { addEventListener, removeEventListener, dispatchEvent } = EventTarget.prototype;
  const PLACE = /^ {4}at (?:.* \()?(?!jobd:)([^\s()]+):(\d+):(\d+)/m; // the first of the script's own
  let isReporting = false;

  class ErrorEvent extends Event {
    constructor(type, options) {
      super(type, options);
      const { message = "", filename = "", lineno = 0, colno = 0, error } = options ?? {};
      Object.assign(this, { message, filename, lineno, colno, error });
    }
  }

  class PromiseRejectionEvent extends Event {
    constructor(type, options) {
      super(type, options);
      Object.assign(this, { promise: options.promise, reason: options.reason });
    }
  }

  const scope = {
    ErrorEvent,
    PromiseRejectionEvent,
    self: globalThis,
    navigator: { userAgent: "JobD" },
    addEventListener: addEventListener.bind(globalThis),
    removeEventListener: removeEventListener.bind(globalThis),
    dispatchEvent: dispatchEvent.bind(globalThis),
    onerror: null,
    onrejectionhandled: null,
    onunhandledrejection: null,
    reportError: (error) => {
      if (!forgivesError(error)) host.warn("Uncaught", error);
    },
  };

  scope.addEventListener("error", (event) => {
    const { message, filename, lineno, colno, error } = event;
    if (typeof globalThis.onerror !== "function") return;
    if (globalThis.onerror(message, filename, lineno, colno, error) === true) event.preventDefault();
  });
  for (const type of ["unhandledrejection", "rejectionhandled"]) {
    scope.addEventListener(type, (event) => {
      if (typeof globalThis[`on${type}`] !== "function") return;
      if (globalThis[`on${type}`](event) === false) event.preventDefault();
    });
  }

  // Return whether a listener has called `preventDefault`. An error of such a listener is final.
  const forgivesError = (error) => {
    if (isReporting) return false;
    const [, filename = "", line = 0, column = 0] = PLACE.exec(error?.stack) ?? [];
    const message = `Uncaught ${error instanceof Error ? error : host.line([error])}`;
    const details = { message, filename, lineno: Number(line), colno: Number(column), error };
    isReporting = true;
    try {
      return !scope.dispatchEvent(new ErrorEvent("error", { cancelable: true, ...details }));
    } finally {
      isReporting = false;
    }
  };

  host.scope = {
    forgivesError,
    forgivesRejection: (promise, reason) =>
      !scope.dispatchEvent(new PromiseRejectionEvent("unhandledrejection", { cancelable: true, promise, reason })),
    handled: (promise, reason) =>
      scope.dispatchEvent(new PromiseRejectionEvent("rejectionhandled", { promise, reason })),
  };

  // The engine's own function knows nothing of these events.
  const { queueMicrotask } = globalThis;
  globalThis.queueMicrotask = (callback) => {
    if (typeof callback !== "function") throw new TypeError("queueMicrotask needs a function to call");
    queueMicrotask(() => {
      try {
        callback();
      } catch (error) {
        host.uncaught(error);
      }
    });
  };

  return scope;
}
