// The top of the overview: what broke, what it said last, and whether it has worked since.

import { Ansi } from "@/components/job/ansi";
import { RunAgain } from "@/components/job/run-again";
import { Link } from "@/components/link";
import { Rerun } from "@/components/pipeline/run-actions";
import { Results, RunState, State } from "@/components/state";
import { Time } from "@/components/text";
import { pageOf } from "@/lib/address";
import { hasRecovered, SINCE, type Attention, type Breakage } from "@/lib/attention";
import { count, ending } from "@/lib/format";
import { linesOf } from "@/lib/log";
import { useApi } from "@/lib/queries";

const SHOWN = 8;
const FAILED_JOBS = `/jobs?state=failed&since=${SINCE}`;

function LastLines({ job }: { job: string }) {
  const { data, error } = useApi("/jobs/{id}/logs", { id: job, tail: 3 }, { live: false });
  if (!data) return error && <pre className="mute">{error.message}</pre>;
  return (
    data.items.length > 0 && (
      <pre>
        {data.items.flatMap(linesOf).map(({ seq, text }) => (
          <span key={seq}>
            <Ansi text={text} />
          </span>
        ))}
      </pre>
    )
  );
}

function LastLinesOfRun({ run }: { run: string }) {
  const job = useApi("/jobs", { run, state: "failed", limit: 1 }, { live: false }).data?.items[0];
  return job && <LastLines job={job.id} />;
}

function Broken(breakage: Breakage) {
  const { name, failed, total, results } = breakage;
  const recovered = hasRecovered(breakage);
  const { kind, how, again, lines } =
    "pipeline" in failed
      ? {
          kind: "run" as const,
          how: failed.detail,
          again: <Rerun run={failed} from="failed" label="Run again" />,
          lines: <LastLinesOfRun run={failed.id} />,
        }
      : {
          kind: "job" as const,
          how: ending(failed),
          again: <RunAgain job={failed} />,
          lines: <LastLines job={failed.id} />,
        };
  return (
    <li aria-label={name}>
      <Link href={pageOf(kind, failed.id)}>{name}</Link>
      <span>
        <State state={failed.state} /> <Time at={failed.finished_at} />
        {how && `, ${how}`}
        {" · "}
        {total > 1 && `${count(total, "failure")} · `}
        {recovered ? (
          <State state="succeeded">has succeeded since</State>
        ) : (
          <span className="mute">has not succeeded since</span>
        )}
      </span>
      <span className="row">
        <Results kind={kind} results={results} />
        {!recovered && again}
      </span>
      {!recovered && lines}
    </li>
  );
}

function AllClear({ failedSteps }: { failedSteps: number }) {
  if (!failedSteps)
    return (
      <p className="mute">Nothing has failed in the last 24 hours, and nothing waits for you.</p>
    );
  return (
    <p className="mute">
      <Link href={FAILED_JOBS}>{count(failedSteps, "step")} failed</Link> in the last 24 hours, but
      no run did. Nothing waits for you.
    </p>
  );
}

export function AttentionList({ failures, gated, lost, failedSteps }: Attention) {
  if (!failures.length && !gated.length && !lost.length)
    return <AllClear failedSteps={failedSteps} />;
  const worstFirst = failures.toSorted((a, b) => Number(hasRecovered(a)) - Number(hasRecovered(b)));
  return (
    <>
      <ul className="attention">
        {lost.map((node) => (
          <li key={node.id}>
            <Link href="/cluster">{node.name}</Link>
            <span>
              <State state="lost" /> <Time at={node.since} />
            </span>
          </li>
        ))}
        {gated.slice(0, SHOWN).map((run) => (
          <li key={run.id}>
            <Link href={pageOf("run", run.id)}>{run.pipeline}</Link>
            <span>
              <RunState run={run} /> · started <Time at={run.created_at} />
            </span>
            <Link className="button" href={pageOf("run", run.id)}>
              Open run
            </Link>
          </li>
        ))}
        {worstFirst.slice(0, SHOWN).map((failure) => (
          <Broken key={failure.failed.id} {...failure} />
        ))}
      </ul>
      {gated.length > SHOWN && <Link href="/runs?state=running">Show all open runs</Link>}
      {failures.length > SHOWN && <Link href={FAILED_JOBS}>Show all failed jobs</Link>}
    </>
  );
}
