// MessageChannel. A message on its way keeps the job running, but an open port doesn't.
(host) => {
  "use strict";
  const { Event, EventTarget, defineHandler } = host.web("events");
  const { structuredClone } = host.web("clone");
  const KEY = Symbol();

  class MessageEvent extends Event {
    constructor(type, options) {
      super(type, options);
      const { data = null, origin = "", lastEventId = "", source = null, ports = [] } = options ?? {};
      Object.assign(this, { data, origin, lastEventId, source, ports: Object.freeze([...ports]) });
    }
  }

  let entangle;
  class MessagePort extends EventTarget {
    #other = null;
    #inbox = [];
    #isStarted = false;
    #isDue = false; // whether a timer will deliver the next message
    constructor(key) {
      if (key !== KEY) throw new TypeError("use a MessageChannel to create a MessagePort");
      super();
    }
    static {
      entangle = (one, other) => {
        [one.#other, other.#other] = [other, one];
      };
    }
    postMessage(message, options) {
      const transfer = [...(options?.[Symbol.iterator] ? options : (options?.transfer ?? []))];
      const ports = transfer.filter((each) => each instanceof MessagePort);
      const data = structuredClone(message, { transfer: transfer.filter((each) => !ports.includes(each)) });
      this.#other?.#inbox.push({ data, ports });
      this.#other?.#deliverSoon();
    }
    start() {
      this.#isStarted = true;
      this.#deliverSoon();
    }
    close() {
      if (this.#other !== null) this.#other.#other = null;
      this.#other = null;
      this.#inbox = [];
    }
    #deliverSoon() {
      if (this.#isDue || !this.#isStarted || this.#inbox.length === 0) return;
      this.#isDue = true;
      host.after(0, () => {
        const message = this.#inbox.shift();
        this.#isDue = false;
        this.#deliverSoon();
        if (message === undefined) return; // the port was closed meanwhile
        this.dispatchEvent(Object.assign(new MessageEvent("message", message), { data: message.data }));
      });
    }
  }
  defineHandler(MessagePort, "message", (port) => port.start());
  defineHandler(MessagePort, "messageerror");

  class MessageChannel {
    port1 = new MessagePort(KEY);
    port2 = new MessagePort(KEY);
    constructor() {
      entangle(this.port1, this.port2);
    }
  }

  return { MessageChannel, MessageEvent, MessagePort };
}
