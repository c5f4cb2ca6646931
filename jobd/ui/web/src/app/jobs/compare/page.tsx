"use client";

import { useSearchParams } from "next/navigation";
import { Curves } from "@/components/curves";
import { Empty, Loaded } from "@/components/feedback";
import { Choice } from "@/components/filters";
import { Link } from "@/components/link";
import { Page, Section } from "@/components/page";
import { State } from "@/components/state";
import { pageOf, setParams, useParams } from "@/lib/address";
import { get } from "@/lib/api";
import { count, duration, figure, pairs, sentence, shortId, UNKNOWN } from "@/lib/format";
import { resultsFirst } from "@/lib/metrics";
import { useApi, useRead } from "@/lib/queries";
import type { ComparedJob, Comparison } from "@/lib/schema";

/** Each curve takes a request. */
const CURVES = 12;
const SLOWLY = { live: false, everyMs: 10_000 };

const keyOf = ({ id, task, item }: ComparedJob) => [id, task, item].join(".");

const nameOf = ({ id, name, task, item }: ComparedJob) =>
  `${name} ${item != null ? `item ${item}` : task != null ? `task ${task}` : shortId(id)}`;

function Heading({ name, children = name }: { name: string; children?: string }) {
  const { sort } = useParams();
  return (
    <th className="right">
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
function Ranking({ items, parameters, results }: Comparison) {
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
              <Heading name="duration">Duration</Heading>
            </tr>
          </thead>
          <tbody>
            {items.map((row) => (
              <tr key={keyOf(row)}>
                <td>
                  <Link href={pageOf("job", row.id, { task: row.task })}>{nameOf(row)}</Link>
                  <div className="second">
                    <State state={row.state} />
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
                <td className="right">{duration(row.duration_ms)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </div>
  );
}

const withMetrics = async (row: ComparedJob) => ({
  key: keyOf(row),
  label: `${nameOf(row)} ${pairs(row.parameters)}`,
  ...(await get("/jobs/{id}/metrics", { id: row.id, task: row.task })),
});

function Overlay({
  rows,
  isCut,
}: {
  rows: Awaited<ReturnType<typeof withMetrics>>[];
  isCut: boolean;
}) {
  const { metric, sort, highlight } = useParams();
  const names = [
    ...new Set(resultsFirst(rows.flatMap((row) => row.series)).map(({ name }) => name)),
  ];
  const wanted = metric ?? sort?.replace(/^-|\.best$/g, "");
  const name = names.find((each) => each === wanted) ?? names[0];
  const curves = rows.flatMap(({ key, label, series }) =>
    series.filter((each) => each.name === name).map((each) => ({ ...each, key, label })),
  );
  const chosen = curves.find(({ key }) => key === highlight) ?? curves[0];
  if (!chosen) return null;
  return (
    <Section title={isCut ? `Curves of the first ${CURVES} rows` : "Curves"}>
      <div className="row">
        <Choice
          name="metric"
          label="Metric"
          initial={name}
          options={Object.fromEntries(names.map((each) => [each, each]))}
        />
        <Choice
          name="highlight"
          label="Highlighted job"
          initial={chosen.key}
          options={Object.fromEntries(curves.map(({ key, label }) => [key, label]))}
        />
      </div>
      <Curves chosen={chosen} others={curves.filter((each) => each !== chosen)} />
      {rows.some(({ unreachable }) => unreachable.length) && (
        <p className="ask">Some curves are incomplete, because a node can't be reached.</p>
      )}
    </Section>
  );
}

function ComparedCurves({ items }: Comparison) {
  // The log of a job with several items mixes their numbers.
  const byLog = Map.groupBy(items, ({ id, task }) => `${id}.${task}`);
  const all = [...byLog.values()].filter((sharing) => sharing.length === 1).flat();
  const first = all.slice(0, CURVES);
  const source = useRead(
    ["curves", first.map(keyOf)],
    () => Promise.all(first.map(withMetrics)),
    SLOWLY,
  );
  return (
    <Loaded source={source} what="the curves">
      {(rows) => <Overlay rows={rows} isCut={all.length > CURVES} />}
    </Loaded>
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
              <Ranking {...comparison} />
            ) : (
              <Empty>No job has this label.</Empty>
            )}
            <ComparedCurves {...comparison} />
          </>
        )}
      </Loaded>
    </Page>
  );
}
