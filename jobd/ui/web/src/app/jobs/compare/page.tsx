"use client";

import { useSearchParams } from "next/navigation";
import { useMemo } from "react";
import { Empty, Loaded } from "@/components/feedback";
import { Link } from "@/components/link";
import { Page } from "@/components/page";
import { Swatch } from "@/components/pen";
import { State } from "@/components/state";
import { pageOf, setParams, useParams } from "@/lib/address";
import { count, duration, figure, sentence, UNKNOWN } from "@/lib/format";
import { useApi } from "@/lib/queries";
import type { Comparison } from "@/lib/schema";
import { Best } from "./best";
import { Overlay } from "./overlay";
import { keyOf, nameOf, runsOf, SLOWLY, type Run } from "./runs";

function Heading({
  name,
  children = name,
  isMinor,
}: {
  name: string;
  children?: string;
  isMinor?: boolean;
}) {
  const { sort } = useParams();
  return (
    <th className={isMinor ? "right minor" : "right"}>
      <button
        className="plain sort"
        title={`Sort by ${name}`}
        onClick={() => setParams({ sort: sort === name ? `-${name}` : name })}
      >
        {children}
        {sort === name ? " ↑" : sort === `-${name}` && " ↓"}
      </button>
    </th>
  );
}

/** Unlike `Table`, this table has any number of columns, so it scrolls sideways. */
function Ranking({ items, parameters, results, runs }: Comparison & { runs: Run[] }) {
  const pens = new Map(runs.map(({ row, pen }) => [row, <Swatch {...pen} />]));
  return (
    <div className="table ranking">
      <div>
        <table aria-label="Comparison">
          <thead>
            <tr>
              <th>Job</th>
              {[...parameters, ...results].map((name, at) => (
                <Heading key={at} name={name} />
              ))}
              <Heading name="duration" isMinor>
                Duration
              </Heading>
            </tr>
          </thead>
          <tbody>
            {items.map((row) => (
              <tr key={keyOf(row)} className={row.mark === "best" ? "best" : undefined}>
                <td>
                  {pens.get(row)}{" "}
                  <Link href={pageOf("job", row.id, { task: row.task })}>{nameOf(row)}</Link>
                  <div className="second">
                    {row.pool_wait ? (
                      <State state="pending">waiting in pool</State>
                    ) : (
                      <State state={row.state} />
                    )}
                    {row.mark && (
                      <strong className={row.mark === "best" ? "good" : undefined}>
                        {` · ${row.mark}`}
                      </strong>
                    )}
                  </div>
                </td>
                {parameters.map((name) => (
                  <td key={name} className="right mono">
                    {row.parameters[name] ?? UNKNOWN}
                  </td>
                ))}
                {results.map((name) => (
                  <td key={name} className="right" title={row.results[name]?.toString()}>
                    {figure(row.results[name])}
                  </td>
                ))}
                <td className="right minor">{duration(row.duration_ms)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </div>
  );
}

function Compared({ comparison }: { comparison: Comparison }) {
  const { items, results, main_metrics: main = [], marked_by } = comparison;
  const leader = items.find(({ mark }) => mark);
  const showsAll = useParams().columns === "all";
  const { runs, isCut } = useMemo(() => runsOf(items), [items]);
  const more = results.length - main.length;
  return (
    <>
      {leader && marked_by && <Best row={leader} metric={marked_by} />}
      <div className="stack">
        <Ranking {...comparison} results={showsAll ? results : main} runs={runs} />
        {more > 0 && (
          <div>
            <button
              className="plain link"
              onClick={() => setParams({ columns: showsAll ? null : "all" })}
            >
              Show {showsAll ? "fewer results" : count(more, "more result")}
            </button>
          </div>
        )}
      </div>
      <Overlay runs={runs} isCut={isCut} main={main[0]} />
    </>
  );
}

export default function Compare() {
  const { label, sort } = useParams();
  const job = useSearchParams().getAll("job");
  const source = useApi("/jobs/compare", { job, label, sort }, { ...SLOWLY, live: true });
  const rows = source.data && count(source.data.items.length, "row");
  return (
    <Page title="Compare jobs" summary={rows && label ? `${rows} with the label ${label}` : rows}>
      <Loaded source={source} what="the comparison">
        {(comparison) => (
          <>
            {comparison.warnings.map((warning) => (
              <div key={warning} className="notice ask" role="status">
                <p>{sentence(warning)}.</p>
              </div>
            ))}
            {comparison.items.length ? (
              <Compared comparison={comparison} />
            ) : (
              <Empty>No job has this label.</Empty>
            )}
          </>
        )}
      </Loaded>
    </Page>
  );
}
