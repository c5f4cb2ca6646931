// The API of JobD's JavaScript jobs, written by `jobctl module types`.
// For `fetch` and the other web APIs, set `"lib": ["esnext", "webworker"]` in your tsconfig.json.

declare namespace JobD {
  /** A duration such as "30s" or "1h". */
  type Duration = string;

  /** The context object, which JobD passes to your job's function. */
  interface Context<Input = any> {
    /** The job's input. */
    input: Input;
    /** The job's environment variables, including its secrets. */
    env: Record<string, string>;
    /** The job's labels. */
    labels: Record<string, string>;
    /** Identifies the job and its node. The first attempt has the number 1. */
    job: { id: string; name: string; attempt: number; nodeId: string };
    /** The `context` of the registration that started the job, or `{}`. */
    context: any;
    /** Writes a line to the job's log. */
    log(...values: unknown[]): void;
    /** Sets the job's output. If your function returns a value, that value is used instead. */
    setOutput(value: unknown): void;
    /** Resets the job's `idle_timeout`, as writing to the log would. */
    heartbeat(): void;
    /** A signal that is aborted when the job is cancelled. If you use it, your code gets time to finish. */
    readonly signal: AbortSignal;
    /** Lets a job that consumes a topic commit its progress. */
    readonly streams: {
      /** Identifies the job's batch. It is undefined unless a stream trigger started the job. */
      token: string | undefined;
      /** Commits the whole batch, or the records up to and including `last`. */
      commit(last?: { offset: number } | number): Promise<void>;
    };
  }

  /** A limit that all jobs with the same `key` and `per` share, across the cluster. */
  interface Concurrency {
    key: string;
    /** The number of attempts that may run at once or, with `per`, start in any window. */
    max: number;
    /** The window of a rate limit, such as "1m". */
    per?: string;
    /** "queue" (the default), "cancel_new", "fail" or, without `per`, "cancel_running". */
    on_limit?: string;
    [key: string]: unknown;
  }

  /** A job's spec, with the same keys as in a spec file. */
  interface JobSpec {
    name: string;
    type?: string;
    input?: unknown;
    concurrency?: Concurrency | readonly Concurrency[];
    [key: string]: unknown;
  }

  /** A job, in the same form as `GET /jobs/{id}`. */
  interface Job {
    id: string;
    name: string;
    type: string;
    state: string;
    reason: string;
    detail: string;
    attempt: number;
    labels: Record<string, string>;
    node: string | null;
    exit_code: number | null;
    [key: string]: any;
  }

  /** A node, in the same form as `GET /nodes`. */
  interface Node {
    name: string;
    state: string;
    [key: string]: any;
  }

  /** A broadcast that has finished. */
  interface Broadcast {
    state: string;
    result: any;
    [key: string]: any;
  }

  /** A record that you write to a topic. */
  interface NewRecord {
    key?: string | null;
    data?: unknown;
    headers?: Record<string, string>;
    [key: string]: unknown;
  }

  /** The place of a record in its topic. */
  interface Position {
    partition: number;
    offset: number;
  }

  /** A record that you have read from a topic. */
  interface StoredRecord extends Position {
    key: string | null;
    data: any;
    [key: string]: any;
  }

  interface HttpOptions {
    method?: string;
    headers?: HeadersInit;
    /**
     * A string, a byte array or a `Blob` is sent as it is. `URLSearchParams` and `FormData` are sent
     * as forms. Any other value is sent as JSON.
     */
    body?: unknown;
    /** The time limit in milliseconds. The default is 30 seconds. */
    timeout?: number;
    redirect?: "follow" | "error" | "manual";
    signal?: AbortSignal;
  }

  interface HttpResponse {
    status: number;
    ok: boolean;
    /** The response's headers, with lowercase names. */
    headers: Record<string, string>;
    /** The final URL, after any redirects. */
    url: string;
    /** The parsed body if the content type is JSON, and otherwise its text. */
    body: any;
    /** Parses the body as JSON, whatever its content type. */
    json(): any;
    /** Returns the body's bytes. Use this for binary data. */
    bytes(): Uint8Array;
  }

  /** Says which function JobD calls, and when. Set exactly one of `cron`, `events` and `stream`. */
  interface Registration {
    name: string;
    /** The name of a function in this module. */
    function?: string;
    /** Another name for `function`. */
    entrypoint?: string;
    /** Calls the function on a schedule: one or more cron expressions, in UTC. */
    cron?: string | string[];
    /** Calls the function for each event of these types. */
    events?: string | string[] | { type: string | string[]; filter?: Record<string, unknown> };
    /** Calls the function for batches of a topic's records. */
    stream?: { topic: string; [setting: string]: unknown };
    /** The function receives this value as `ctx.context`. */
    context?: unknown;
    /** Decides what happens if a scheduled run is due while the previous run is still active. */
    timezone?: string;
    overlap?: "skip" | "queue_one" | "queue_all" | "cancel_previous" | "allow";
    /** Whether a run may start again after an interruption, such as the loss of its node. */
    idempotent?: boolean;
    retry?: { max_attempts?: number; [setting: string]: unknown };
    placement?: { node?: string; spread?: boolean; labels?: Record<string, string> };
    /** The maximum number of runs. */
    limit?: number;
    /** The time after which the registration is deleted. */
    ttl?: Duration;
    ttl_secs?: number;
    ttl_ms?: number;
  }

  type EventName =
    | `JOB_${"SUBMITTED" | "STARTED" | "RETRYING" | "COMPLETED" | "FAILED" | "CANCELLED" | "EXPIRED" | "SUPERSEDED" | "SUSPENDED"}`
    | `JOB_${"HELD" | "RELEASED" | "UPDATED" | "CHECKPOINT_DELETED" | "RESULT_DELETED"}`
    | `TASK_${"STARTED" | "RETRYING" | "COMPLETED" | "FAILED"}`
    | `PIPELINE_${"TRIGGERED" | "STARTED" | "COMPLETED" | "FAILED" | "CANCELLED"}`
    | `STEP_${"STARTED" | "COMPLETED" | "FAILED" | "SKIPPED"}`
    | `SCHEDULE_${"FIRED" | "MISSED" | "SKIPPED_OVERLAP"}`
    | `NODE_${"JOINED" | "DRAINING" | "CHANGED" | "LEFT" | "LOST" | "WANTED"}`
    | `GPU_${"READY" | "CORDONED" | "YIELDING" | "LOST"}`
    | `BROADCAST_${"STARTED" | "COMPLETED" | "FAILED" | "CANCELLED"}`
    | "LEADER_CHANGED"
    | `STREAM_${"DEAD_LETTERED" | "SKIPPED" | "PAUSED" | "REDRIVEN" | "RECORDS_EXPIRED"}`;

  interface Api {
    /** Writes a line to the job's log. */
    log(...values: unknown[]): void;
    /** Reports progress and metrics, such as `{ done: 3, total: 10, loss: 0.31 }`. */
    report(values: Record<string, number>): void;
    http: {
      /** Sends a request, and encodes and parses JSON for you. */
      fetch(url: string | URL, options?: HttpOptions): Promise<HttpResponse>;
    };
    jobs: {
      /** Submits a job and returns its id. */
      submit(spec: JobSpec): Promise<string>;
      /** Returns the job as it is now. */
      get(id: string): Promise<Job>;
      /** Waits until the job has finished, and then returns it. */
      wait(id: string): Promise<Job>;
      /** Cancels the job and returns it. */
      cancel(id: string, reason?: string): Promise<Job>;
    };
    cluster: {
      /** Returns all nodes of the cluster. */
      nodes(): Promise<Node[]>;
      /** Returns the node that runs this job. */
      self(): Promise<Node | undefined>;
    };
    /** Runs a job on every node, waits for all of them, and returns the combined result. */
    broadcast(spec: JobSpec): Promise<Broadcast>;
    /** Emits an event and returns its id. */
    emit(type: string, data?: unknown): Promise<string>;
    /** The key-value store. Write keys as NAMESPACE/KEY. */
    store: {
      /** Returns a key's value, or null if the key does not exist. */
      get<Value = any>(key: string): Promise<Value | null>;
      /** Sets a key to a JSON value. */
      put(key: string, value: unknown): Promise<void>;
      /** Deletes a key, if it exists. */
      delete(key: string): Promise<void>;
      /** Sets the key only if its value equals `expected`, and returns whether it did. */
      cas(key: string, expected: unknown, value: unknown): Promise<boolean>;
      /** Returns the keys that start with NAMESPACE/PREFIX. */
      list(prefix: string): Promise<string[]>;
    };
    /** Calls `work` and saves its result. If a job has already done so for this key, returns that result instead. */
    once<Result>(key: string, work: () => Result | Promise<Result>): Promise<Result>;
    streams: {
      /** Writes records to a topic and returns their positions. */
      produce(topic: string, records: NewRecord[], options?: { idempotencyKey?: string }): Promise<Position[]>;
      /** Writes a record to a topic and returns its position. */
      produce(topic: string, record: NewRecord, options?: { idempotencyKey?: string }): Promise<Position>;
      /** Reads records from a partition. This doesn't change the offset of any consumer group. */
      read(
        topic: string,
        options?: { partition?: number; offset?: number | string; since?: string; limit?: number; wait?: Duration },
      ): Promise<{ events: StoredRecord[]; nextOffset: number; start: number; end: number }>;
    };
    /** Tells JobD to call a function of this module on a schedule, for events, or for a topic's records. */
    register(registration: Registration): Promise<void>;
    /** Deletes a registration and returns whether it existed. */
    deregister(name: string): Promise<boolean>;
    /** The types of JobD's own events. */
    events: { internal: Readonly<Record<EventName, string>> };
  }
}

declare const jobd: JobD.Api;

declare module "jobd:api" {
  export default jobd;
  export const log: JobD.Api["log"];
  export const report: JobD.Api["report"];
  export const http: JobD.Api["http"];
  export const jobs: JobD.Api["jobs"];
  export const cluster: JobD.Api["cluster"];
  export const broadcast: JobD.Api["broadcast"];
  export const emit: JobD.Api["emit"];
  export const store: JobD.Api["store"];
  export const once: JobD.Api["once"];
  export const streams: JobD.Api["streams"];
  export const register: JobD.Api["register"];
  export const deregister: JobD.Api["deregister"];
  export const events: JobD.Api["events"];
}
