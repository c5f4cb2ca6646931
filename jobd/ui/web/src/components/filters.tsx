// Inputs whose values are parameters of the address.

import { useEffect, useRef, type ReactNode } from "react";
import { setParams, useParams } from "@/lib/address";
import type { Params } from "@/lib/api";
import { midnight, typedTime, words } from "@/lib/format";

interface Props {
  name: string;
  label: string;
  /** Parameters to set along with this one. */
  also?: Params;
}

/** Return the ref of an input that follows a parameter, except while you type in it. */
function useInputOf(name: string) {
  const value = useParams()[name] ?? "";
  const input = useRef<HTMLInputElement>(null);
  useEffect(() => {
    if (input.current && input.current !== document.activeElement) input.current.value = value;
  }, [value]);
  return input;
}

export function Search({ name, label, also }: Props) {
  const input = useInputOf(name);
  const timer = useRef<number>(undefined);
  useEffect(() => () => clearTimeout(timer.current), []);

  function change(text: string) {
    clearTimeout(timer.current);
    timer.current = window.setTimeout(() => setParams({ ...also, [name]: text }), 250);
  }
  return (
    <input
      ref={input}
      type="search"
      aria-label={label}
      placeholder={label}
      onChange={(event) => change(event.target.value)}
    />
  );
}

/** A choice of values, or of labels by value. Without the parameter it says `unset` or `initial`. */
export function Choice({
  name,
  label,
  also,
  unset,
  initial = "",
  options,
}: Props & { unset?: string; initial?: string; options: string[] | Record<string, string> }) {
  const value = useParams()[name] ?? initial;
  const labels = new Map(
    Array.isArray(options) ? options.map((each) => [each, words(each)]) : Object.entries(options),
  );
  if (value && !labels.has(value)) labels.set(value, value);
  return (
    <select
      aria-label={label}
      value={value}
      onChange={(event) => setParams({ ...also, [name]: event.target.value })}
    >
      {unset && <option value="">{unset}</option>}
      {[...labels].map(([each, text]) => (
        <option key={each} value={each}>
          {text}
        </option>
      ))}
    </select>
  );
}

export const Since = () => (
  <Choice
    name="since"
    label="Time"
    unset="Any time"
    also={{ from: null, to: null }}
    options={{ "1h": "Last hour", "24h": "Last 24 hours", "7d": "Last 7 days" }}
  />
);

/** The first or the last day of a period. It replaces the choice of `Since`. */
function Day({ name, label }: { name: "from" | "to"; label: string }) {
  const input = useInputOf(name);
  return (
    <label className="row mute">
      {label}
      <input
        ref={input}
        type="date"
        onChange={(event) => setParams({ since: null, [name]: event.target.value })}
      />
    </label>
  );
}

export const Period = () => (
  <>
    <Since />
    <div className="row">
      <Day name="from" label="From" />
      <Day name="to" label="To" />
    </div>
  </>
);

/** Return the API's `since` and `until` for the chosen period. Days are those of the shown times. */
export function usePeriod() {
  const { since, from, to } = useParams();
  function startOf(day: string | undefined, daysLater: number) {
    const date = midnight(typedTime(`${day}T00:00`), daysLater);
    // While you type a year, it passes through 2, 20 and 202.
    return date.getTime() > 0 ? date.toISOString() : undefined;
  }
  return { since: since ?? startOf(from, 0), until: startOf(to, 1) };
}

/** What an empty list says: that the filters are to blame or, without any, its children. */
export function NoMatch({
  noun,
  filters,
  children,
}: {
  noun: string;
  filters: Params;
  children: ReactNode;
}) {
  if (!Object.values(filters).some(Boolean)) return children;
  const clear = () =>
    setParams(Object.fromEntries(Object.keys(filters).map((name) => [name, null])));
  return (
    <p className="empty row">
      No {noun}s match these filters. <button onClick={clear}>Clear filters</button>
    </p>
  );
}
