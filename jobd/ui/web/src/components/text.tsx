// Small pieces of text: ids, times, long values, things to copy.

import { useState, type ReactNode } from "react";
import { useClock } from "@/lib/clock";
import { duration, exact, pretty, relative, sentence, shortId, stamp, UNKNOWN } from "@/lib/format";
import { useApi } from "@/lib/queries";
import { useStored } from "@/lib/storage";

async function copy(text: string) {
  if (isSecureContext) return navigator.clipboard.writeText(text);
  // Over plain HTTP there is no clipboard API.
  const fill = (event: ClipboardEvent) => {
    event.clipboardData?.setData("text/plain", text);
    event.preventDefault();
  };
  document.addEventListener("copy", fill, { once: true });
  document.execCommand("copy");
}

export function Copy({
  text,
  className,
  children,
}: {
  text: string;
  className?: string;
  children: ReactNode;
}) {
  const [copied, setCopied] = useState(false);
  async function click() {
    await copy(text);
    setCopied(true);
    setTimeout(() => setCopied(false), 1000);
  }
  return (
    <button type="button" className={className} title={text} onClick={click}>
      {copied ? "Copied" : children}
    </button>
  );
}

export function Snippet({ text }: { text: string }) {
  return (
    <div className="snippet">
      <pre tabIndex={0}>{text}</pre>
      <Copy text={text}>Copy</Copy>
    </div>
  );
}

/** Return a message of the node with its `commands` set as code. */
export const withCode = (text: string) =>
  text
    .split(/`([^`]+)`/)
    .map((part, index) => (index % 2 ? <code key={index}>{part}</code> : part));

export const prose = (text: string) => withCode(sentence(text));

/** Return the detail of some work, such as `run/ID`. A run's begins with the name of a step. */
export const proseOf = (work: string | null | undefined, detail: string) =>
  work?.startsWith("run/") ? withCode(detail) : prose(detail);

export const Id = ({ id }: { id: string }) => (
  <Copy text={id} className="plain mono mute">
    {shortId(id)}
  </Copy>
);

/** A text that is cut if it doesn't fit: prose at its end, and other text in the middle. */
export function Cut({ text, isProse }: { text: string; isProse?: boolean }) {
  const chars = [...text.replace(/\s+/g, " ")];
  const split = chars.length > 20 && !isProse ? -8 : chars.length;
  return (
    <span className="cut" title={text}>
      <span>{chars.slice(0, split).join("")}</span>
      <span>{chars.slice(split).join("")}</span>
    </span>
  );
}

/** A value in a table, copied by a click. */
export function Value({ text, mono }: { text?: string | null; mono?: boolean }) {
  return text?.trim() ? (
    <Copy text={text} className={mono ? "plain mono" : "plain"}>
      <Cut text={text} isProse={!mono && text.includes(" ")} />
    </Copy>
  ) : (
    UNKNOWN
  );
}

export function Time({ at }: { at?: string | number | null }) {
  const style = useStored("times");
  const text = useClock((now) => (!at ? UNKNOWN : style ? stamp(at) : relative(at, now)));
  return at ? (
    <time dateTime={new Date(at).toISOString()} title={exact(at)}>
      {text}
    </time>
  ) : (
    text
  );
}

/** The node's statement of how long something is kept, with its time in the viewer's style. */
export function Terms({ terms = "", until }: { terms?: string; until: string | null }) {
  const [before, after] = terms.split("{until}");
  return (
    <>
      {before}
      {after !== undefined && until && <time dateTime={until}>{stamp(until)}</time>}
      {after}
    </>
  );
}

/** The time between two moments. Without an end it counts on. */
export function Elapsed({ from, to }: { from?: string | null; to?: string | null }) {
  return useClock((now) => {
    if (!from) return UNKNOWN;
    return duration(
      to ? Date.parse(to) - Date.parse(from) : Math.max(1000, now - Date.parse(from)),
    );
  });
}

/** Return a function that gives a node's name for its id. */
export function useNodeName() {
  const nodes = useApi("/nodes").data?.items;
  return (id?: string | null) =>
    id ? (nodes?.find((node) => node.id === id)?.name ?? shortId(id)) : UNKNOWN;
}

export function Json({ value }: { value: unknown }) {
  const text = pretty(value ?? {});
  return text === "{}" ? <p className="mute">None</p> : <Snippet text={text} />;
}
