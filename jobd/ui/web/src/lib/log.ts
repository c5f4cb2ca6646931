// A window of a job's log, as lines, that grows while the job writes.

import { useEffect, useEffectEvent, useState } from "react";
import { get, isNotFound } from "./api";
import { parseJson } from "./json";
import { carry } from "./live";
import { REST_FACTOR, type Source } from "./queries";
import type { JobView, LogLine } from "./schema";
import { CURSOR_UP } from "./terminal";

const READ_LINES = 1000;
const KEPT_LINES = 3000;
const LINE_CHARS = 20_000;
const PAINT_MS = 100;
const REREAD_MS = 1000;

export interface Line {
  seq: number;
  number: number;
  text: string;
  stream: string;
  time: string;
  partial?: boolean;
}

export const bytesOf = (base64?: string | null) =>
  Uint8Array.from(atob(base64 ?? ""), (char) => char.charCodeAt(0));

export function linesOf(record: LogLine): Line[] {
  const { seq, stream, time, partial } = record;
  const text = record.text ?? new TextDecoder().decode(bytesOf(record.base64));
  const first = record.number ?? seq + 1;
  return text
    .replace(/\n$/, "")
    .split("\n")
    .map((text, index) => ({
      seq: seq + index,
      number: first + index,
      text,
      stream,
      time,
      partial,
    }));
}

/** Add lines as a terminal would: pieces are joined, and a carriage return starts a line over. */
function append(lines: Line[], added: Line[]) {
  for (let line of added) {
    const last = lines.at(-1);
    if (last?.partial && last.stream === line.stream && last.text.length < LINE_CHARS) {
      line = { ...line, number: last.number, text: last.text + line.text };
      lines.pop();
    } else if (last) line = { ...line, number: last.number + 1 };
    lines.push({ ...line, text: line.text.slice(line.text.trimEnd().lastIndexOf("\r") + 1) });
  }
}

export interface Selection {
  task?: string;
  attempt?: string;
  q?: string;
  /** The line to show the surroundings of, in place of the end. */
  around?: number;
}

export interface Excerpt {
  lines: Line[];
  attempt: number;
  hasEarlier: boolean;
  hasLater?: boolean;
  hasGaps: boolean;
  hasExpired?: boolean;
  /** The unfiltered end of the log, if this excerpt is a search or a line's surroundings. */
  tail?: Excerpt;
}

/** Count the lines of a short log. The node's numbers leave out another stream's unfinished line. */
export function lineNumber({ seq, number }: Line, excerpt: Excerpt) {
  const { lines, hasEarlier, hasGaps } = excerpt.tail ?? excerpt;
  if (hasEarlier || hasGaps || lines.length > READ_LINES) return number;
  return lines.findLastIndex((line) => line.seq < seq) + 2;
}

async function read(id: string, { around, ...params }: Selection, signal: AbortSignal) {
  const page = (before?: number) =>
    get("/jobs/{id}/logs", { id, ...params, tail: READ_LINES, before, numbered: true });
  const end = around === undefined ? undefined : around + READ_LINES / 2;
  const last = await page(end);
  let { items, next_before } = last;
  // One request searches only a part of a long log.
  while (params.q && next_before && items.length < READ_LINES && !signal.aborted) {
    const earlier = await page(next_before);
    items = [...earlier.items, ...items];
    next_before = earlier.next_before;
  }
  const excerpt: Excerpt = {
    lines: items.flatMap(linesOf),
    attempt: last.attempt ?? 0,
    hasEarlier: Boolean(next_before),
    hasLater: end !== undefined && last.next_from >= end,
    hasGaps: last.gaps.length > 0,
    hasExpired: last.expired,
  };
  if (items.length && (params.q || around !== undefined)) {
    const unfiltered = { task: params.task, attempt: String(excerpt.attempt) };
    excerpt.tail = (await read(id, unfiltered, signal)).excerpt;
  }
  return { excerpt, from: last.next_from };
}

/** Return whether a record changes an earlier line than the last, as nested progress bars do. */
function reachesBack(lines: Line[], { stream, text }: LogLine) {
  const own = lines.findLast((line) => line.stream === stream);
  return Boolean(text?.includes(CURSOR_UP) || (own?.partial && own !== lines.at(-1)));
}

/** Return a function that has the excerpt read again soon. Reads never overlap, and they rest. */
function rereader(
  id: string,
  selection: Selection,
  signal: AbortSignal,
  show: (excerpt: Excerpt) => void,
) {
  let isOutdated = false;
  let isReading = false;
  return async () => {
    isOutdated = true;
    if (isReading) return;
    isReading = true;
    while (isOutdated && !signal.aborted) {
      isOutdated = false;
      const startedAt = Date.now();
      try {
        const { excerpt } = await read(id, selection, signal);
        if (!signal.aborted) show(excerpt);
      } catch (problem) {
        isOutdated = !isNotFound(problem as Error);
      }
      const restMs = Math.max(REREAD_MS, REST_FACTOR * (Date.now() - startedAt));
      await new Promise((resolve) => setTimeout(resolve, restMs));
    }
    isReading = false;
  };
}

/** Extend an excerpt by what the job writes, until the returned function is called. */
function follow(
  id: string,
  { task, attempt, q = "" }: Selection,
  excerpt: Excerpt,
  from: number,
  signal: AbortSignal,
  show: (excerpt: Excerpt) => void,
) {
  let { lines, ...rest } = structuredClone(excerpt);
  let timer: number | undefined;
  // Only the node can search whole lines, and follow a cursor across them.
  let needsNode = q !== "";
  const reread = rereader(id, { task, attempt, q }, signal, show);
  const stop = carry({
    position: () => ({ log: id, task, attempt: rest.attempt || undefined, from }),
    givesUp: isNotFound,
    receive({ event, data }) {
      if (event !== "log") return;
      const record = parseJson<LogLine>(data);
      if (record.attempt !== rest.attempt) {
        if (attempt) return;
        lines = [];
        rest = { attempt: record.attempt, hasEarlier: false, hasGaps: false };
      } else if (record.seq > from) rest.hasGaps = true;
      const added = linesOf(record);
      from = record.seq + added.length;
      needsNode ||= reachesBack(lines, record);
      if (needsNode) {
        clearTimeout(timer);
        return void reread();
      }
      append(lines, added);
      if (lines.splice(0, lines.length - KEPT_LINES).length) rest.hasEarlier = true;
      timer ??= window.setTimeout(() => {
        timer = undefined;
        show({ ...rest, lines: [...lines] });
      }, PAINT_MS);
    },
  });
  return () => {
    stop();
    clearTimeout(timer);
  };
}

export function useLog(job: JobView, { task, attempt, q, around }: Selection): Source<Excerpt> {
  const [data, setData] = useState<Excerpt>();
  const [error, setError] = useState<Error | null>(null);
  const [tries, setTries] = useState(0);
  // Not a dependency: when the job ends, the stream still delivers its last lines.
  const mayGrow = useEffectEvent(() => !job.finished_at && around === undefined);

  useEffect(() => {
    const selection = { task, attempt, q, around };
    const controller = new AbortController();
    const { signal } = controller;
    const grows = mayGrow();
    setData(undefined);
    setError(null);
    read(job.id, selection, signal).then(
      ({ excerpt, from }) => {
        if (signal.aborted) return;
        setData(excerpt);
        if (grows) signal.onabort = follow(job.id, selection, excerpt, from, signal, setData);
      },
      (problem) => signal.aborted || setError(problem),
    );
    return () => controller.abort();
  }, [job.id, task, attempt, q, around, tries]);

  return { data, error, refetch: () => setTries(tries + 1) };
}
