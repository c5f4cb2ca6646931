// Nothing, not yet, not right.

import { useEffect, useState, type ReactNode } from "react";
import { Problem } from "@/lib/api";
import { cache, refreshAll, type Source } from "@/lib/queries";
import type { Place } from "@/lib/schema";
import { NoticeCode } from "./notices";
import { prose, Snippet } from "./text";

export function Empty({ command, children }: { command?: string; children: ReactNode }) {
  return (
    <div className="empty stack">
      <p>{children}</p>
      {command && <Snippet text={command} />}
    </div>
  );
}

function Places({ places }: { places: Place[] }) {
  return places.map(({ line, column, path, message, code }, index) => (
    <p key={index}>
      <span className="mono mute">
        {line ? `Line ${line}, column ${column}` : path !== "$" && path}
      </span>{" "}
      {prose(message)} {code && <NoticeCode code={code} />}
    </p>
  ));
}

/** The settings of a valid spec that are probably mistakes, unless the spec ignores them. */
export function SpecWarnings({ warnings = [] }: { warnings?: Place[] }) {
  const shown = warnings.filter(({ ignored }) => !ignored);
  if (!shown.length) return null;
  return (
    <div className="notice ask">
      <Places places={shown} />
    </div>
  );
}

export function Failure({ error, retry }: { error: Error; retry?: () => unknown }) {
  const { places = [], remedy = "" } = error instanceof Problem ? error : {};
  return (
    <div className="notice bad" role="alert">
      {places.length ? <Places places={places} /> : <p>{prose(error.message)}</p>}
      {remedy && <p className="mute">{prose(remedy)}</p>}
      {retry && !places.length && (
        <button type="button" onClick={() => retry()}>
          Try again
        </button>
      )}
    </div>
  );
}

export function Loading({ what, retry }: { what: string; retry: () => unknown }) {
  const [slow, setSlow] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setSlow(true), 5000);
    return () => clearTimeout(timer);
  }, [slow]);

  async function again() {
    setSlow(false);
    // A first read that hangs has to be given up before another one can start.
    await cache.cancelQueries();
    refreshAll();
    retry();
  }
  if (!slow)
    return (
      <div className="skeleton" aria-busy>
        <div />
        <div />
        <div />
      </div>
    );
  return (
    <p className="row" role="status" aria-busy>
      Still waiting for {what}.{" "}
      <button type="button" onClick={again}>
        Try again
      </button>
    </p>
  );
}

/** Show what was read, or why it isn't there. What was seen last outlives a lost connection. */
export function Loaded<Data>({
  source,
  what,
  children,
}: {
  source: Source<Data>;
  what: string;
  children: (data: Data) => ReactNode;
}) {
  const { data, error, refetch } = source;
  if (data === undefined)
    return error ? (
      <Failure error={error} retry={refetch} />
    ) : (
      <Loading what={what} retry={refetch} />
    );
  return (
    <>
      {error instanceof Problem && error.status > 0 && <Failure error={error} retry={refetch} />}
      {children(data)}
    </>
  );
}
