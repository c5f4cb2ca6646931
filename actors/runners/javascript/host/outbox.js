// The way out of a context: messages to the worker, calls that it answers, and timers.
//
// Every file of this directory is a function of `host`. They run in one context before a job's own
// code does: this one first, `job.js` last. What they need of the language they take from it at
// once, since a script may replace it later.
(host) => {
  "use strict";
  const { outbox } = host;
  const { Error, Promise, RangeError } = globalThis;
  const MOST = 10000; // calls and timers at a time
  const STACK_CHARACTERS = 2000;

  Object.setPrototypeOf(outbox, null); // so that no script listens at it
  const waiting = { __proto__: null }; // by number: what an answer is given to
  let last = 0;
  let open = 0;

  const wait = (answer) => {
    if (open >= MOST)
      throw new RangeError(`more than ${MOST} calls and timers are pending at once`);
    open += 1;
    last += 1;
    waiting[last] = answer;
    return last;
  };

  // Stop waiting, and return what waited, if anything did.
  const forget = (id) => {
    const answer = waiting[id];
    if (answer !== undefined) open -= 1;
    delete waiting[id];
    return answer;
  };

  // Leave a message: a letter that says what it is, then its text.
  host.send = (kind, text) => {
    outbox[outbox.length] = kind + text;
  };

  // Return a text with the current stack, so that a job that is stopped can say what it waited for.
  host.withStack = (text) => {
    const { stack } = new Error(); // a script can make this any value
    return `${text}\n${typeof stack === "string" && stack.length < STACK_CHARACTERS ? stack : ""}`;
  };

  // Call something outside, and return the call's number. `answer` has `resolve` and `reject`.
  // The arguments must be JSON.
  host.begin = (answer, operation, args) => {
    const given = host.toJson(args);
    const id = wait(answer);
    host.send("c", `${id} ${operation} ${given}`);
    host.send("p", `${id} ${host.withStack(`the call ${operation}`)}`);
    return id;
  };

  // Likewise, but return a promise of the answer.
  host.call = (operation, ...args) =>
    new Promise((resolve, reject) => host.begin({ resolve, reject }, operation, args));

  // Return a promise of the result of a native operation, which the worker runs itself.
  host.native = (operation, ...args) =>
    new Promise((resolve, reject) => {
      const given = host.toJson(args);
      host.send("w", `${wait({ resolve, reject })} ${operation} ${given}`);
    });

  // Give up an HTTP request: it is ended, and the job does not wait for it.
  host.abandon = (id) => {
    if (forget(id) !== undefined) host.send("a", `${id}`);
  };

  const clock = performance; // the engine's own, which has run since the context was made
  let began = 0;
  host.startClock = () => {
    began = clock.now();
  };
  host.now = () => clock.now() - began;

  // Call a function after so many milliseconds; the number that is returned stops it.
  // `what` describes the timer, as a result of `withStack`.
  host.after = (ms, callback, what) => {
    const id = wait({ resolve: callback });
    host.send("t", `${id} ${ms > 0 ? +ms : 0}`);
    if (what !== undefined) host.send("p", `${id} ${what}`);
    return id;
  };

  // Choose whether a job that is otherwise done ends without waiting for a timer.
  host.inBackground = (id, isWanted = true) => host.send(isWanted ? "b" : "f", `${id}`);

  // Return a promise that resolves once no call or timer holds up the job.
  host.idle = () => new Promise((resolve) => host.send("i", `${wait({ resolve })}`));
  host.countBegun = () => last;

  host.stop = (id) => {
    if (waiting[id]?.reject !== undefined || waiting[id] === undefined) return; // no timer
    forget(id);
    host.send("x", `${id}`);
  };

  // The worker has an answer: JSON, or of a failure its name and message.
  host.answer = (id, isGood, text, hasLongInteger) => {
    const answer = forget(id);
    if (answer === undefined) return; // it was stopped or abandoned meanwhile
    const value = host.fromJson(text, hasLongInteger === "true");
    if (isGood === "true") {
      try {
        answer.resolve(value);
      } catch (error) {
        host.uncaught(error); // from the callback of a timer
      }
      return;
    }
    const error = new Error(value.message);
    error.name = value.name;
    answer.reject(error);
  };
}
