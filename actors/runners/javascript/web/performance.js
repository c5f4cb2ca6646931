// `performance`, whose times count from the start of the job.
(host) => {
  "use strict";
  const { EventTarget } = host.web("events");
  const timeOrigin = Date.now() - host.now();

  class Performance extends EventTarget {
    get timeOrigin() {
      return timeOrigin;
    }
    now() {
      return host.now();
    }
    toJSON() {
      return { timeOrigin };
    }
  }

  return { Performance, performance: new Performance() };
}
