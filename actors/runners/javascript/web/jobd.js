// `jobd`: what a script asks of JobD.
(host) => {
  "use strict";
  const MOST_WAITS = 16; // at a time: further ones take turns with them
  const TURN = "10s";
  const ENDED = ["succeeded", "failed", "cancelled", "expired"];
  const EVENTS = {
    job: "submitted started retrying completed failed cancelled expired superseded suspended held released updated checkpoint_deleted result_deleted",
    task: "started retrying completed failed",
    pipeline: "triggered started completed failed cancelled",
    step: "started completed failed skipped",
    schedule: "fired missed skipped_overlap",
    node: "joined draining changed left lost wanted",
    gpu: "ready cordoned yielding lost",
    broadcast: "started completed failed cancelled",
    leader: "changed",
    stream: "dead_lettered skipped paused redriven records_expired",
  };

  // Return a function that runs others in their order, at most so many at a time.
  const queue = (most) => {
    const waiting = [];
    let running = 0;
    const next = async () => {
      if (running === most || waiting.length === 0) return;
      running += 1;
      const { work, resolve, reject } = waiting.shift();
      try {
        resolve(await work());
      } catch (error) {
        reject(error);
      }
      running -= 1;
      next();
    };
    return (work) =>
      new Promise((resolve, reject) => {
        waiting.push({ work, resolve, reject });
        next();
      });
  };
  const inOrder = queue(1);
  const inTurns = queue(MOST_WAITS);

  const ask = async (operation, request) => (await host.call(operation, request)).value;

  // Return a copy: a call may wait for its turn while the script changes the original.
  const asValue = (value) => {
    const text = host.toJson(value);
    if (text === undefined)
      throw new TypeError(`a value of type ${typeof value} can't be converted to JSON`);
    return host.fromJson(text);
  };

  // All writes go in order. One whose first answer was lost is answered with just an `id`.
  const askInOrder = (operation, request) => inOrder(() => ask(operation, request));

  // Return a job or a broadcast once it has ended, or after that long.
  const watch = (operation, id, wait, headers = {}) =>
    inTurns(() => ask(operation, { params: { id: String(id) }, query: { wait }, headers }));

  const ended = async (operation, id) => {
    for (;;) {
      const found = await watch(operation, id, TURN, { "JobD-Wait": "untimed" });
      if (ENDED.includes(found.state)) return found;
    }
  };

  // Return the items of all pages.
  const list = async (operation, params, filter = {}) => {
    const items = [];
    const query = { ...filter, limit: "500" };
    do {
      const page = await askInOrder(operation, { params, query });
      items.push(...page.items);
      query.cursor = page.next_cursor;
    } while (query.cursor !== null);
    return items;
  };

  const jobs = {
    submit: async (spec) => (await askInOrder("submit_job", { body: asValue(spec) })).id,
    get: (id) => askInOrder("get_job", { params: { id: String(id) } }),
    cancel: async (id, reason = "") => {
      const job = await askInOrder("cancel_job", { params: { id: String(id) }, body: { reason } });
      return "state" in job ? job : jobs.get(id);
    },
    wait: (id) => ended("get_job", id),
  };

  const broadcast = async (spec) => {
    const made = await askInOrder("start_broadcast", { query: { wait: "0" }, body: asValue(spec) });
    return ended("get_broadcast", made.group_id ?? made.id);
  };

  const nodes = async () => (await askInOrder("list_nodes", {})).items;
  const cluster = {
    nodes,
    self: async () =>
      (await nodes()).find(({ name, state }) => name === host.job.nodeId && state === "up"),
  };

  const emit = async (type, data = {}) =>
    (await askInOrder("emit_event", { body: { type: String(type), data: asValue(data) } })).id;

  // Keys are written as for `jobctl kv`.
  const place = (text) => {
    const [, namespace, key] = /^([^/]+)\/(.+)$/.exec(text) ?? [];
    if (key === undefined)
      throw new TypeError(`a key must have the form NAMESPACE/KEY, not ${text}`);
    return { namespace, key };
  };

  // Return a value and its ETag, null for both where there is none.
  const read = async (params) => {
    try {
      return await host.call("get_value", { params, query: { consistency: "linearizable" } });
    } catch (error) {
      if (error.name !== "NotFound") throw error;
      return { etag: null, value: null };
    }
  };

  const unless = (name) => (error) => {
    if (error.name !== name) throw error;
    return false;
  };

  // Return JSON with sorted keys, which is the same for all equal values.
  const canonical = (value) =>
    JSON.stringify(value, (_, each) => {
      if (typeof each !== "object" || each === null || Array.isArray(each)) return each;
      return Object.fromEntries(Object.entries(each).sort(([a], [b]) => (a < b ? -1 : 1)));
    });

  const store = {
    get: async (key) => (await inOrder(() => read(place(key)))).value,
    put: async (key, value) => {
      await askInOrder("put_value", { params: place(key), body: asValue(value) });
    },
    delete: async (key) => {
      await askInOrder("delete_value", { params: place(key) }).catch(unless("NotFound"));
    },
    cas: async (key, expected, value) => {
      const [params, body] = [place(key), asValue(value)];
      const before = expected === undefined ? undefined : canonical(asValue(expected));
      return inOrder(async () => {
        const now = await read(params);
        if (canonical(now.value) !== before) return false;
        const headers = now.etag === null ? { "If-None-Match": "*" } : { "If-Match": now.etag };
        const put = ask("put_value", { params, headers, body });
        return put.then(() => true, unless("PreconditionFailed"));
      });
    },
    list: async (start) => {
      const [, namespace, prefix] = /^([^/]+)\/?(.*)$/.exec(start) ?? [];
      const items = await list("list_values", { namespace }, { prefix });
      return items.map(({ key }) => `${namespace}/${key}`);
    },
  };

  // A key of `once` holds the attempt that does the work, `{job, fence}`, then `{done, value}`.
  const isRunning = async ({ job, fence }) => {
    const attempts = await list("list_attempts", { id: job }).catch(unless("NotFound"));
    return attempts && attempts.some((attempt) => attempt.fence === fence);
  };

  const doOnce = async (key, work) => {
    let value;
    try {
      value = await work();
    } catch (error) {
      await store.delete(key);
      throw error;
    }
    try {
      const result = asValue({ done: true, value });
      await store.put(key, result);
      return result.value;
    } catch (error) {
      await store.put(key, { done: true }); // the work is done, though its result can't be kept
      throw error;
    }
  };

  const once = async (name, work) => {
    if (typeof name !== "string" || typeof work !== "function")
      throw new TypeError("jobd.once takes a key and a function");
    const key = `once/${name}`;
    const claim = { job: host.job.id, fence: host.fence };
    for (;;) {
      const held = await store.get(key);
      if (held?.done) return held.value;
      if (held !== null && (await isRunning(held))) await watch("get_job", held.job, "500ms");
      else if (await store.cas(key, held, claim)) return doOnce(key, work);
    }
  };

  const streams = {
    produce: async (topic, given, { idempotencyKey } = {}) => {
      const isList = Array.isArray(given);
      const records = asValue(isList ? given : [given]);
      if (records.length === 0) return [];
      const headers = idempotencyKey === undefined ? {} : { "Idempotency-Key": String(idempotencyKey) };
      const request = { params: { topic: String(topic) }, headers, body: { records } };
      const { items } = await askInOrder("produce_records", request);
      return isList ? items : items[0];
    },
    read: async (topic, { partition = 0, ...given } = {}) => {
      const params = { topic: String(topic), partition: String(partition) };
      const query = {};
      for (const [name, value] of Object.entries(asValue(given))) query[name] = String(value);
      const inLine = query.wait === undefined ? inOrder : inTurns; // a wait holds up no write
      const page = await inLine(() => ask("list_records", { params, query }));
      if (page.gap) {
        const text = `retention has removed records of ${topic} that this read asks for`;
        host.refuse(Error, "records_removed", text, "raise the stream's retention, or read from its start");
      }
      return { events: page.items, nextOffset: page.next_offset, start: page.start, end: page.end };
    },
  };

  // Return `ctx.streams`.
  const ofBatch = (token) => ({
    token,
    commit: async (last, ...more) => {
      if (token === undefined) throw new TypeError("no stream trigger started this job: it has nothing to commit");
      const offset = last?.offset ?? last;
      if (more.length > 0 || !(offset === undefined || Number.isInteger(offset)))
        throw new TypeError("commit takes one optional argument: the last processed event or its offset");
      await askInOrder("commit_batch", { params: { id: host.job.id }, body: { token, offset } });
    },
  });

  // Whether a registered function exists is known only once the module has loaded.
  const unchecked = [];
  const checkFunctions = () => {
    for (const { name, wanted } of unchecked.splice(0)) {
      try {
        host.lookUp(wanted);
      } catch (error) {
        host.notice("broken_registration", `the jobs of ${name} will fail: ${error.message}`, "register an exported function");
      }
    }
  };
  host.onLoad = checkFunctions;

  const byName = (name) => {
    if (typeof name !== "string") throw new TypeError("a registration needs a name");
    return { name };
  };

  const register = async ({ name, ...spec } = {}) => {
    if (host.loadsForFire) return;
    const wanted = spec.function ?? spec.entrypoint;
    if (typeof wanted === "function")
      throw new TypeError(`pass the function's name instead of the function: "${wanted.name}"`);
    const body = { ...asValue(spec), job: host.job.id };
    const made = await askInOrder("put_registration", { params: byName(name), body });
    if (made.finished)
      host.notice("finished_registration", `${name} has reached its limit`, "deregister it to start over");
    for (const warning of made.warnings ?? [])
      host.notice("doubtful_registration", `${name}: ${warning}`, "check what the script registers");
    if (made.runs_on) host.note(made.runs_on.message);
    unchecked.push({ name, wanted });
    if (host.lookUp !== undefined) checkFunctions();
  };

  const deregister = async (name) => {
    if (host.loadsForFire) return false;
    const deleted = askInOrder("delete_registration", { params: byName(name) });
    return deleted.then(() => true, unless("NotFound"));
  };

  // JSON.stringify would turn NaN into null.
  const report = (values) => {
    const pairs = Object.entries(values).map(([name, value]) => {
      if (typeof value !== "number") throw new TypeError(`jobd.report takes only numbers, but ${name} is ${host.line([value])}`);
      return `${JSON.stringify(name)}: ${value}`;
    });
    host.log(`::report {${pairs.join(", ")}}`);
  };

  const internal = {};
  for (const [noun, words] of Object.entries(EVENTS)) {
    for (const word of words.split(" ")) internal[`${noun}_${word}`.toUpperCase()] = `jobd:${noun}:${word}`;
  }

  return {
    ofBatch,
    jobd: {
      log: host.log,
      report,
      http: { fetch: (url, options) => host.web("http").fetch(url, options) },
      jobs,
      cluster,
      emit,
      store,
      once,
      broadcast,
      streams,
      register,
      deregister,
      events: { internal: Object.freeze(internal) },
    },
  };
}
