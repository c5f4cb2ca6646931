// The page's only stream, GET /changes. It keeps the cache current and carries a log or a tail.

import { createParser, type EventSourceMessage } from "eventsource-parser";
import { Problem, request, url, type Params } from "./api";
import { patchFeeds } from "./feed";
import { parseJson } from "./json";
import { noteChanges, refreshAll, refreshOutdated } from "./queries";
import type { Changes } from "./schema";

const CHECK_MS = 500;
const SILENCE_MS = 4_000;
const HIDDEN_MS = 10_000;

export interface Reader {
  /** What is followed, and from where. Asked at every connect. */
  position: () => Params;
  /** The id of the item to go on after. */
  lastId?: string;
  receive: (item: EventSourceMessage) => void;
  /** Return whether it ends at this failure to connect. */
  givesUp: (problem: Problem) => boolean;
}

let connection: AbortController | undefined;
let reader: Reader | undefined;
let connectedAt = 0;
let heardAt = 0;
let visibleAt = 0;
let staleMs = 0;

/** Return for how many milliseconds the node has been unable to learn of changes, or 0. */
export const staleness = () => staleMs;

/** Return for how many milliseconds the node has been silent, or 0 if all is well. */
export function silence() {
  const ms = Date.now() - heardAt;
  return heardAt && ms > SILENCE_MS ? ms : 0;
}

function apply(changes: Changes, previous?: Changes) {
  staleMs = changes.stale_ms ?? 0;
  if (!previous) {
    refreshAll(); // The stream replays nothing.
  } else if (changes.revision !== previous.revision) {
    patchFeeds("/jobs", changes.jobs, changes.removed.jobs, changes.overflow);
    patchFeeds("/runs", changes.runs, changes.removed.runs, changes.overflow);
    noteChanges(changes.kinds);
  }
  refreshOutdated();
}

async function connect() {
  connection?.abort();
  const own = (connection = new AbortController());
  const carried = reader;
  connectedAt = Date.now();
  let previous: Changes | undefined;
  const parser = createParser({
    onEvent(item) {
      if (own.signal.aborted) return;
      if (item.event !== "changes") return carried?.receive(item);
      const changes = parseJson<Changes>(item.data);
      apply(changes, previous);
      previous = changes;
    },
  });
  const write = (text: string) => {
    heardAt = Date.now(); // On a slow link, a whole item may take longer than SILENCE_MS.
    parser.feed(text);
  };
  try {
    const path = url("/changes", carried?.position());
    const headers = carried?.lastId ? { "Last-Event-ID": carried.lastId } : undefined;
    const { body } = await request({ path, headers }, own.signal);
    await body?.pipeThrough(new TextDecoderStream()).pipeTo(new WritableStream({ write }));
  } catch (error) {
    // The next check connects again, without what was refused: the log of a deleted job, say.
    if (error instanceof Problem && reader === carried && carried?.givesUp(error))
      reader = undefined;
  }
  if (connection === own) connection = undefined;
}

function disconnect() {
  connection?.abort();
  connection = undefined;
  heardAt = 0;
}

// By the wall clock, which goes on while a laptop sleeps: the first check after that reconnects.
function check() {
  const now = Date.now();
  if (!document.hidden) visibleAt = now;
  // All tabs share six connections to the node.
  if (now - visibleAt > HIDDEN_MS) return disconnect();
  heardAt ||= now;
  if (!connection || now - Math.max(heardAt, connectedAt) > SILENCE_MS) void connect();
}

/** Stay connected until the returned function is called. */
export function stayLive() {
  const timer = setInterval(check, CHECK_MS);
  check();
  return () => {
    clearInterval(timer);
    disconnect();
  };
}

/** Receive the items of a log or a tail until the returned function is called. */
export function carry(next: Reader) {
  reader = next;
  if (connection) void connect();
  return () => {
    if (reader !== next) return;
    reader = undefined;
    connection?.abort();
  };
}
