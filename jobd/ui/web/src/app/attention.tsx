// The top of the overview: failures, their last log lines, and whether they have been resolved.

import { Ansi } from "@/components/job/ansi";
import { RunAgain } from "@/components/job/run-again";
import { Link } from "@/components/link";
import { Rerun } from "@/components/pipeline/run-actions";
import { failsItsRun, Results, RunState, State } from "@/components/state";
import { prose, Time } from "@/components/text";
import { pageOf } from "@/lib/address";
import { hasRecovered, SINCE, type Attention, type Breakage } from "@/lib/attention";
import { count, ending } from "@/lib/format";
import { linesOf } from "@/lib/log";
import { useApi } from "@/lib/queries";
import type { Warning } from "@/lib/warnings";

const SHOWN = 8;
const STILL = { live: false };
const FAILED_JOBS = `/jobs?state=failed&since=${SINCE}`;

function LastLines({ job, task }: { job: string; task?: number | null }) {
  const { data, error } = useApi("/jobs/{id}/logs", { id: job, task, tail: 3 }, STILL);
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

function LastLinesOfJob({ id }: { id: string }) {
  const job = useApi("/jobs/{id}", { id }, STILL).data;
  return job && <LastLines job={id} task={job.failed_task} />;
}

function LastLinesOfMap({ run, step }: { run: string; step: string }) {
  const jobs = useApi("/jobs", { run, state: "failed" }, STILL).data?.items;
  const job = jobs?.findLast((each) => each.step?.startsWith(`${step}/`));
  return job && <LastLinesOfJob id={job.id} />;
}

function LastLinesOfRun({ id }: { id: string }) {
  const step = useApi("/runs/{id}", { id }, STILL).data?.graph.find(failsItsRun);
  if (step?.job) return <LastLinesOfJob id={step.job} />;
  if (step?.run) return <LastLinesOfRun id={step.run} />;
  return step?.items && <LastLinesOfMap run={id} step={step.name} />;
}

const RECOVERIES = {
  none: <span className="mute">has not succeeded since</span>,
  manual: (
    <State state="degraded">
      succeeded when started manually, but its last automatic run failed
    </State>
  ),
  full: <State state="succeeded">has succeeded since</State>,
};

function Broken(breakage: Breakage) {
  const { name, failed, total, recovery, results } = breakage;
  const recovered = hasRecovered(breakage);
  const { kind, how, again, lines } =
    "pipeline" in failed
      ? {
          kind: "run" as const,
          how: failed.detail,
          again: <Rerun run={failed} from="failed" label="Run again" />,
          lines: <LastLinesOfRun id={failed.id} />,
        }
      : {
          kind: "job" as const,
          how: ending(failed),
          again: <RunAgain job={failed} />,
          lines: <LastLinesOfJob id={failed.id} />,
        };
  return (
    <li aria-label={name}>
      <Link href={pageOf(kind, failed.id)}>{name}</Link>
      <span>
        <State state={failed.state} /> <Time at={failed.finished_at} />
        {how && `, ${how}`}
        {" · "}
        {total > 1 && `${count(total, "failure")} · `}
        {RECOVERIES[recovery]}
      </span>
      <span className="row">
        <Results kind={kind} results={results} />
        {!recovered && again}
      </span>
      {!recovered && lines}
    </li>
  );
}

function Warned({ name, href, state, text, detail, at }: Warning) {
  return (
    <li aria-label={name}>
      <Link href={href}>{name}</Link>
      <div>
        <State state={state}>{text}</State> {at && <Time at={at} />}
        {detail && <p className="mute">{prose(detail)}</p>}
      </div>
    </li>
  );
}

function AllClear({ failedSteps }: { failedSteps: number }) {
  return (
    <p className="mute">
      {failedSteps ? (
        <>
          <Link href={FAILED_JOBS}>{count(failedSteps, "step")} failed</Link> in the last 24 hours,
          but no pipeline run failed.
        </>
      ) : (
        "No job or pipeline run has failed in the last 24 hours."
      )}{" "}
      No run needs approval, and no node is lost.
    </p>
  );
}

export function AttentionList({
  failures,
  gated,
  lost,
  warnings,
  failedSteps,
  isPartial,
}: Attention) {
  const incomplete = isPartial && (
    <div className="notice ask">
      <p>The job history is unavailable, so failures may be missing from this page.</p>
    </div>
  );
  if (!failures.length && !gated.length && !lost.length && !warnings.length)
    return incomplete || <AllClear failedSteps={failedSteps} />;
  const worstFirst = failures.toSorted((a, b) => Number(hasRecovered(a)) - Number(hasRecovered(b)));
  const shown = worstFirst.slice(0, SHOWN);
  const broken = (failure: Breakage) => <Broken key={failure.failed.id} {...failure} />;
  return (
    <>
      {incomplete}
      <ul className="attention">
        {lost.map((node) => (
          <li key={node.id}>
            <Link href={pageOf("node", node.id)}>{node.name}</Link>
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
        {shown.filter((failure) => !hasRecovered(failure)).map(broken)}
        {warnings.map((warning) => (
          <Warned key={warning.href + warning.name} {...warning} />
        ))}
        {shown.filter(hasRecovered).map(broken)}
      </ul>
      {gated.length > SHOWN && <Link href="/runs?state=running">Show all active runs</Link>}
      {failures.length > SHOWN && <Link href={FAILED_JOBS}>Show all failed jobs</Link>}
    </>
  );
}
