// Numbers and times as people read them.

import { stored } from "./storage";

export const UNKNOWN = "–";
export const ID = /\b([0-7][0-9a-z]{25})\b/;
const UNITS = [
  ["d", 86_400_000],
  ["h", 3_600_000],
  ["min", 60_000],
  ["s", 1000],
] as const;

/** Return "26 ms" or "1 min 4 s", with at most so many units. */
export function duration(ms: number | null | undefined, units = 2) {
  if (ms == null) return UNKNOWN;
  const first = UNITS.findIndex(([, size]) => ms >= size);
  if (first < 0) return `${Math.max(0, Math.round(ms))} ms`;
  let rest = ms;
  const parts = UNITS.slice(first, first + units).flatMap(([unit, size]) => {
    const whole = Math.floor(rest / size);
    rest %= size;
    return whole ? [`${whole} ${unit}`] : [];
  });
  return parts.join(" ");
}

/** Round to the largest unit, so that a delay of three hours isn't at once "2 h". */
function rounded(ms: number) {
  const unitMs = UNITS.find(([, size]) => ms >= size)?.[1] ?? 1;
  return Math.round(ms / unitMs) * unitMs;
}

export function relative(at: string | number, now: number) {
  const ms = new Date(at).getTime() - now;
  if (Math.abs(ms) < 1000) return ms > 500 ? "in 1 s" : "just now";
  return ms > 0 ? `in ${duration(rounded(ms), 1)}` : `${duration(-ms, 1)} ago`;
}

/** Whether the viewer has chosen UTC times. The frame draws the page anew when that changes. */
export const isUtc = () => stored("times") === "utc";

function formatter(options: Intl.DateTimeFormatOptions, utcSuffix = "") {
  const local = new Intl.DateTimeFormat(undefined, options);
  const utc = new Intl.DateTimeFormat(undefined, { ...options, timeZone: "UTC" });
  return (at: string | number | Date) =>
    isUtc() ? utc.format(new Date(at)) + utcSuffix : local.format(new Date(at));
}

export const exact = formatter({ dateStyle: "medium", timeStyle: "long" });
export const timeOfDay = formatter({ timeStyle: "short" }, " UTC");
export const timeWithSeconds = formatter({ timeStyle: "medium" }, " UTC");
export const day = formatter({ weekday: "short", month: "short", day: "numeric" });
export const stamp = formatter(
  {
    month: "short",
    day: "numeric",
    hour: "2-digit",
    minute: "2-digit",
    second: "2-digit",
    hourCycle: "h23",
  },
  " UTC",
);

/** Return the start of a later day, in the zone of the shown times. */
export function midnight(from: Date, daysLater: number) {
  const date = new Date(from);
  if (isUtc()) date.setUTCHours(24 * daysLater, 0, 0, 0);
  else date.setHours(24 * daysLater, 0, 0, 0);
  return date;
}

/** Return the moment that the text of a date input means, in the zone of the shown times. */
export const typedTime = (text: string) => new Date(isUtc() ? `${text}Z` : text);

export const zoneName = () => (isUtc() ? "UTC" : Intl.DateTimeFormat().resolvedOptions().timeZone);

export function bytes(size: number | null | undefined) {
  if (size == null) return UNKNOWN;
  const power = size ? Math.min(3, Math.floor(Math.log2(size) / 10)) : 0;
  return `${Number((size / 1024 ** power).toFixed(1))} ${["B", "KiB", "MiB", "GiB"][power]}`;
}

export const number = (n: number | null | undefined) => n?.toLocaleString("en") ?? UNKNOWN;

/** Return a metric's value with about four digits. The API sends NaN and infinities as text. */
export function figure(value: number | string | undefined) {
  if (typeof value !== "number") return value ?? UNKNOWN;
  const [size, rounded] = [Math.abs(value), Number(value.toPrecision(4))];
  if (size && (size < 1e-3 || size >= 1e9)) return rounded.toExponential();
  return size < 1000 ? String(rounded) : number(Math.round(value));
}

export const percent = (n?: number | null) => (n == null ? UNKNOWN : `${Math.round(n)}%`);
export const celsius = (n?: number | null) => (n == null ? UNKNOWN : `${n} °C`);

export const gib = (size: number) => `${Number((size / 2 ** 30).toFixed(1))} GiB`;

export const count = (n: number, noun: string) => `${number(n)} ${noun}${n === 1 ? "" : "s"}`;

/** Return "2 failed, 5 succeeded". */
export const tally = (states: Record<string, number>) =>
  Object.entries(states)
    .filter(([, n]) => n)
    .sort()
    .map(([state, n]) => `${number(n)} ${words(state)}`)
    .join(", ");

export const words = (code: string) => code.replaceAll("_", " ");
export const sentence = (text: string) =>
  text.replace(/^[a-z](?=[a-z]*( |$))/, (first) => first.toUpperCase());
export const shortId = (id: string) => id.slice(-6);
export const pretty = (value: unknown) => JSON.stringify(value, null, 2);
export const pairs = (values: Record<string, unknown>) =>
  Object.entries(values)
    .map(([name, value]) => `${name}=${typeof value === "string" ? value : JSON.stringify(value)}`)
    .join(" ");

/** Return the name under which the node shows a job, such as `train lr=1e-5`. */
export const displayName = (job: { name: string; display_name?: string }) =>
  job.display_name || job.name;

/** Return how a job or an attempt ended, if its state doesn't say it all. */
export function ending({
  exit_code,
  detail,
  reason,
}: {
  exit_code: number | null;
  detail: string;
  reason: string;
}) {
  if (reason === "exit")
    return [exit_code && `exit code ${exit_code}`, detail].filter(Boolean).join(": ");
  const text = detail || words(reason);
  return ["cancelled", "expired"].includes(text) ? "" : text;
}
