// Results and durations over time: one bar for each job or run.

import { pageOf, type Kind } from "@/lib/address";
import { ownJobs } from "@/lib/definitions";
import { count, duration, exact, tally, words } from "@/lib/format";
import { useApi } from "@/lib/queries";
import { finished, type Result } from "@/lib/results";
import type { DefinitionView } from "@/lib/schema";
import { Loaded } from "./feedback";
import { Link } from "./link";
import { lookOf } from "./state";
import { Time } from "./text";

const BARS = 100;

function Bars({ kind, results }: { kind: Kind; results: Result[] }) {
  if (results.length < 3)
    return <p className="empty mute">A chart needs at least three finished {kind}s.</p>;
  const longest = Math.max(1, ...results.map((result) => result.duration_ms ?? 0));
  const states = Map.groupBy(results, (result) => result.state);
  const counts = Object.fromEntries([...states].map(([state, all]) => [state, all.length]));
  const successes = results
    .filter(({ state }) => lookOf(state).tone === "good")
    .map((result) => result.duration_ms ?? 0)
    .sort((a, b) => a - b);
  const median = successes[successes.length >> 1];
  return (
    <figure className="chart">
      <figcaption className="row spread">
        Durations of the last {count(results.length, kind)}: {tally(counts)}
        {median !== undefined && <span className="mute">median success {duration(median)}</span>}
      </figcaption>
      <div className="axis">
        <span>{duration(longest)}</span>
        <span>0</span>
      </div>
      <div className="trend">
        {results.toReversed().map(({ id, state, submitted_at, duration_ms }) => {
          const label = `${words(state)}, ${duration(duration_ms)}, ${exact(submitted_at)}`;
          return (
            <Link
              key={id}
              className={lookOf(state).tone}
              href={pageOf(kind, id)}
              title={label}
              aria-label={label}
              tabIndex={-1}
            >
              <span style={{ height: `${(100 * (duration_ms ?? 0)) / longest}%` }} />
            </Link>
          );
        })}
      </div>
      <div className="row spread mute">
        <Time at={results.at(-1)?.submitted_at} />
        <Time at={results[0]?.submitted_at} />
      </div>
    </figure>
  );
}

/** The trend of all jobs of a name, or only of those that a definition has started. */
export function JobTrend({ name, definition }: { name: string; definition?: DefinitionView }) {
  return (
    <Loaded source={useApi("/jobs", { name, limit: BARS })} what="the results">
      {({ items }) => (
        <Bars kind="job" results={finished(definition ? ownJobs(definition, items) : items)} />
      )}
    </Loaded>
  );
}

export function RunTrend({ pipeline }: { pipeline: string }) {
  return (
    <Loaded source={useApi("/runs", { pipeline, limit: BARS })} what="the results">
      {({ items }) => <Bars kind="run" results={finished(items)} />}
    </Loaded>
  );
}
