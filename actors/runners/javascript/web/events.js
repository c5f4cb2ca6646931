// Events, their targets, and abort signals.
(host) => {
  "use strict";

  const [NONE, AT_TARGET] = [0, 2]; // phases; there is no tree that an event could travel through
  const states = new WeakMap(); // of events
  const listeners = new WeakMap(); // of targets, among which is the global object

  class Event {
    static NONE = NONE;
    static CAPTURING_PHASE = 1;
    static AT_TARGET = AT_TARGET;
    static BUBBLING_PHASE = 3;
    constructor(type, options) {
      const { bubbles, cancelable, composed } = options ?? {};
      const timeStamp = host.now();
      states.set(this, { type: String(type), bubbles, cancelable, composed, timeStamp, target: null, current: null });
    }
    get type() {
      return states.get(this).type;
    }
    get target() {
      return states.get(this).target;
    }
    set target(target) {
      states.get(this).target = target; // the standard has no setter, but scripts may rely on it
    }
    get currentTarget() {
      return states.get(this).current;
    }
    get eventPhase() {
      return this.currentTarget === null ? NONE : AT_TARGET;
    }
    get timeStamp() {
      return states.get(this).timeStamp;
    }
    get bubbles() {
      return Boolean(states.get(this).bubbles);
    }
    get cancelable() {
      return Boolean(states.get(this).cancelable);
    }
    get composed() {
      return Boolean(states.get(this).composed);
    }
    get isTrusted() {
      return false;
    }
    get defaultPrevented() {
      return Boolean(states.get(this).isPrevented);
    }
    composedPath() {
      return this.currentTarget === null ? [] : [this.currentTarget];
    }
    preventDefault() {
      const state = states.get(this);
      if (state.cancelable && !state.isPassive) state.isPrevented = true;
    }
    stopPropagation() {
      states.get(this).isHeld = true;
    }
    stopImmediatePropagation() {
      states.get(this).isStopped = true;
    }
  }

  class CustomEvent extends Event {
    constructor(type, options) {
      super(type, options);
      this.detail = options?.detail ?? null;
    }
  }

  const optionsOf = (given) => (typeof given === "object" && given !== null ? given : { capture: given });
  const listenersOf = (target) => listeners.get(target) ?? [];
  const remove = (target, entry) => {
    listeners.set(target, listenersOf(target).filter((each) => each !== entry));
    entry.isRemoved = true;
  };
  const find = (target, type, listener, capture) =>
    listenersOf(target).find(
      (each) => each.type === String(type) && each.listener === listener && each.capture === Boolean(capture),
    );

  // Call the listeners of one phase, and collect their errors.
  const invoke = (target, event, capture, errors) => {
    const state = states.get(event);
    if (state.isHeld) return;
    for (const entry of listenersOf(target)) {
      if (state.isStopped) return;
      if (entry.type !== state.type || entry.capture !== capture || entry.isRemoved) continue;
      if (entry.once) remove(target, entry);
      state.isPassive = entry.passive;
      try {
        if (typeof entry.listener === "function") entry.listener.call(target, event);
        else entry.listener.handleEvent(event);
      } catch (error) {
        errors.push(error);
      }
    }
  };

  // Saved scripts may rely on this call, which the standard doesn't make. A property
  // with a setter is left alone, because the setter adds a listener.
  const callPlainHandler = (target, event) => {
    const name = `on${event.type}`;
    if (typeof target[name] !== "function" || Object.prototype.__lookupSetter__.call(target, name)) return;
    host.notice("nonstandard_call", `dispatchEvent calls ${name}, which browsers and Node.js don't`, "use addEventListener instead");
    target[name](event);
  };

  class EventTarget {
    addEventListener(type, listener, options) {
      const { capture, once, passive, signal } = optionsOf(options);
      if (listener === null || listener === undefined || signal?.aborted) return;
      if (find(this, type, listener, capture) !== undefined) return;
      const entry = { type: String(type), listener, capture: Boolean(capture), once, passive, isRemoved: false };
      listeners.set(this, [...listenersOf(this), entry]);
      signal?.addEventListener("abort", () => remove(this, entry));
    }
    removeEventListener(type, listener, options) {
      const entry = find(this, type, listener, optionsOf(options).capture);
      if (entry !== undefined) remove(this, entry);
    }
    dispatchEvent(event) {
      // The standard rejects a plain object, but scripts may rely on being able to dispatch it.
      if (!states.has(event)) states.set(Object.assign(event, { target: this }), { type: event.type });
      const [state, errors] = [states.get(event), []];
      state.target = state.current = this;
      if (this !== globalThis) callPlainHandler(this, event);
      for (const capture of [true, false]) invoke(this, event, capture, errors);
      Object.assign(state, { current: null, isHeld: false, isStopped: false, isPassive: false });
      for (const error of errors) host.uncaught(error);
      return !event.defaultPrevented;
    }
  }

  // Give a class a property such as `onabort`, whose function is a listener like any other.
  const defineHandler = (type, name, onSet) => {
    const handlers = new WeakMap();
    function listener(event) {
      if (handlers.get(this)?.call(this, event) === false) event.preventDefault();
    }
    Object.defineProperty(type.prototype, `on${name}`, {
      configurable: true,
      get() {
        return handlers.get(this) ?? null;
      },
      set(handler) {
        handlers.set(this, typeof handler === "function" ? handler : null);
        this.addEventListener(name, listener);
        onSet?.(this);
      },
    });
  };

  host.dues = new WeakMap(); // when signals abort by themselves
  let mayMake = false;
  let abort;
  class AbortSignal extends EventTarget {
    #reason;
    #isAborted = false;
    constructor() {
      if (!mayMake) throw new TypeError("use an AbortController to create an AbortSignal");
      super();
    }
    static {
      abort = (signal, reason = new DOMException("This operation was aborted", "AbortError")) => {
        if (signal.#isAborted) return;
        signal.#isAborted = true;
        signal.#reason = reason;
        signal.dispatchEvent(new Event("abort"));
      };
    }
    get aborted() {
      return this.#isAborted;
    }
    get reason() {
      return this.#reason;
    }
    throwIfAborted() {
      if (this.#isAborted) throw this.#reason;
    }
    static abort(reason) {
      const signal = makeSignal();
      abort(signal, reason);
      return signal;
    }
    static timeout(given) {
      const ms = given > 0 ? Number(given) : 0;
      if (!(given >= 0))
        host.notice("nonstandard_call", `AbortSignal.timeout(${given}) aborts at once`, "pass a number of milliseconds");
      const signal = makeSignal();
      const timedOut = () =>
        abort(signal, new DOMException("The operation was aborted due to timeout", "TimeoutError"));
      host.inBackground(host.after(ms, timedOut));
      host.dues.set(signal, host.now() + ms);
      return signal;
    }
    static any(given) {
      const any = makeSignal();
      const signals = [...given];
      for (const signal of signals) {
        if (signal.aborted) abort(any, signal.reason);
        else signal.addEventListener("abort", () => abort(any, signal.reason));
      }
      host.dues.set(any, Math.min(...signals.map((signal) => host.dues.get(signal) ?? Infinity)));
      return any;
    }
  }
  defineHandler(AbortSignal, "abort");
  const makeSignal = () => {
    mayMake = true;
    try {
      return new AbortSignal();
    } finally {
      mayMake = false;
    }
  };

  class AbortController {
    #signal = makeSignal();
    get signal() {
      return this.#signal;
    }
    abort(reason) {
      abort(this.#signal, reason);
    }
  }

  return { Event, CustomEvent, EventTarget, AbortSignal, AbortController, defineHandler };
}
