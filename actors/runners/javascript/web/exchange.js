// One HTTP request, which the job supervisor sends, and the streaming of its two bodies.
(host) => {
  "use strict";
  const AHEAD_BYTES = 2 * 1024 * 1024; // read unasked; this is SCRIPT_ANSWER_BYTES in limits.py
  const PIECE_BYTES = 256 * 1024;

  class Exchange {
    #number; // of the call that began it
    #signal;
    #upload;
    #waiting = new Map(); // the `reject` of each unanswered call, by its number
    #isOpen = false; // whether the job supervisor holds a connection for the response's body
    #hasEnded = false;
    #failure; // `{ reason }`
    #pieces = []; // of the response: received, but not read yet
    #buffered = 0;
    #receiving; // the promise of the next piece
    #onAbort = () => this.#fail(this.#signal.reason);

    // `upload` is a source with the request's body, unless the request contains the body.
    constructor(signal, upload) {
      this.#signal = signal;
      this.#upload = upload;
    }

    // Return the response. If it `is_streamed`, this object is the source of its body.
    async send(request) {
      const answering = this.#call(this.#upload ? "http_upload" : "http", request);
      [this.#number] = this.#waiting.keys();
      this.#signal?.addEventListener("abort", this.#onAbort);
      if (this.#upload) this.#write().catch((error) => this.#fail(error));
      const answer = await answering.catch((error) => {
        this.#fail(error);
        throw error;
      });
      if (answer.is_streamed) this.#receive();
      else this.cancel();
      return answer;
    }

    async read() {
      while (this.#pieces.length === 0 && !this.#hasEnded) await this.#receive();
      if (this.#failure && this.#pieces.length === 0) throw this.#failure.reason;
      const piece = this.#pieces.shift() ?? null;
      this.#buffered -= piece?.length ?? 0;
      this.#receive();
      return piece;
    }

    cancel(reason) {
      this.#pieces = [];
      this.#end(reason);
    }

    #call(operation, ...args) {
      return new Promise((resolve, reject) => {
        const settle = (how) => (value) => {
          this.#waiting.delete(number);
          if (number === this.#number) this.#isOpen = value.is_streamed;
          how(value);
        };
        const number = host.begin({ resolve: settle(resolve), reject: settle(reject) }, operation, args);
        this.#waiting.set(number, reject);
      });
    }

    async #write() {
      for (let chunk; (chunk = await this.#upload.read()) !== null; ) {
        for (let at = 0; at < chunk.length && !this.#hasEnded; at += PIECE_BYTES)
          await this.#call("http_write", this.#number, chunk.subarray(at, at + PIECE_BYTES).toBase64());
        if (this.#hasEnded) return;
      }
      if (!this.#hasEnded) await this.#call("http_write", this.#number, null);
    }

    // Ask for pieces until enough of them wait to be read. Return the promise of the next piece.
    #receive() {
      if (this.#hasEnded || this.#buffered > AHEAD_BYTES) return undefined;
      const take = (text) => {
        this.#receiving = undefined;
        this.#isOpen = text !== null;
        if (!this.#isOpen || this.#hasEnded) return this.#end();
        this.#pieces.push(Uint8Array.fromBase64(text));
        this.#buffered += this.#pieces.at(-1).length;
        this.#receive();
      };
      const broke = (error) => {
        if (this.#hasEnded) return;
        this.#failure = { reason: new TypeError(error.message, { cause: error }) };
        this.#end(error);
      };
      this.#receiving ??= this.#call("http_read", this.#number, null).then(take).catch(broke);
      return this.#receiving;
    }

    #fail(reason) {
      if (this.#hasEnded) return;
      this.#failure = { reason };
      this.cancel(reason);
    }

    #end(reason) {
      if (this.#hasEnded) return;
      this.#hasEnded = true;
      this.#signal?.removeEventListener("abort", this.#onAbort);
      if (this.#isOpen) host.send("a", `${this.#number}`);
      for (const [number, reject] of this.#waiting) {
        host.abandon(number);
        reject(reason);
      }
      this.#upload?.cancel(reason);
    }
  }

  return { Exchange };
}
