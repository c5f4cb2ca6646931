// The top of the overview: failures, their last log lines, and whether they have been resolved.

import { createContext, use, useState } from "react";
import { Ansi } from "@/components/job/ansi";
import { RunAgain } from "@/components/job/run-again";
import { Link } from "@/components/link";
import { RerunFailed } from "@/components/pipeline/run-actions";
import { gatesOf } from "@/components/pipeline/runs";
import { failsItsRun, Results, RunState, State } from "@/components/state";
import { prose, Time } from "@/components/text";
import { pageOf } from "@/lib/address";
import { hasRecovered, SINCE, type Attention, type Breakage } from "@/lib/attention";
import { count, displayName, ending, shortId } from "@/lib/format";
import { linesOf, type Line } from "@/lib/log";
import { useApi } from "@/lib/queries";
import type { JobView, RunView } from "@/lib/schema";
import type { Warning } from "@/lib/warnings";

const SHOWN = 8;
const NOTE = "[jobd] ";
const STILL = { live: false };
const FAILED_JOBS = `/jobs?state=failed&since=${SINCE}`;

/** The cause that a row gives above its log lines. */
const Cause = createContext("");

function LastLines({ job, task, message }: { job: string; task?: number | null; message: string }) {
  const { data, error } = useApi("/jobs/{id}/logs", { id: job, task, tail: 3 }, STILL);
  const cause = use(Cause);
  // JobD's notes about the end of an attempt are both in its log and in its detail.
  const isRepeated = ({ text }: Line) =>
    text.startsWith(NOTE) && cause.includes(text.slice(NOTE.length));
  const lines = data?.items.flatMap(linesOf).filter((line) => !isRepeated(line)) ?? [];
  // The message of a JavaScript error is its first line, followed by its first stack frame.
  const isShown = lines.some(
    ({ text }) => text.includes(message) || message.startsWith(`${text} at `),
  );
  const isMissing = message && (data || error) && !isShown;
  return (
    (isMissing || error || lines.length > 0) && (
      <pre>
        {isMissing && <span className="bad">{message}</span>}
        {error && <span className="mute">{error.message}</span>}
        {lines.map(({ seq, text }) => (
          <span key={seq}>
            <Ansi text={text} />
          </span>
        ))}
      </pre>
    )
  );
}

/** The last lines may be a stack trace, so the job's error message comes first. */
function LastLinesOfJob({ id }: { id: string }) {
  const job = useApi("/jobs/{id}", { id }, STILL).data;
  return (
    job && (
      <LastLines
        job={id}
        task={job.failed_task}
        message={job.reason === "exit" ? job.detail : ""}
      />
    )
  );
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

// Lists don't say which jobs and runs have checkpoints. The last lines share these two requests.
function RepeatJob({ job }: { job: JobView }) {
  const checkpoints = useApi("/jobs/{id}", { id: job.id }, STILL).data?.checkpoints;
  return <RunAgain job={{ ...job, checkpoints }} />;
}

function RepeatRun({ run }: { run: RunView }) {
  const detail = useApi("/runs/{id}", { id: run.id }, STILL).data;
  return <RerunFailed run={{ ...detail, ...run }} />;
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
          again: <RepeatRun run={failed} />,
          lines: <LastLinesOfRun id={failed.id} />,
        }
      : {
          kind: "job" as const,
          how: ending(failed.reason === "exit" ? { ...failed, detail: "" } : failed),
          again: <RepeatJob job={failed} />,
          lines: <LastLinesOfJob id={failed.id} />,
        };
  return (
    <li aria-label={name}>
      <Link href={pageOf(kind, failed.id)}>
        {"pipeline" in failed ? name : displayName(failed)}
      </Link>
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
      {!recovered && <Cause value={how}>{lines}</Cause>}
    </li>
  );
}

function Gated({ run }: { run: RunView }) {
  return (
    <li aria-label={run.pipeline}>
      <Link href={pageOf("run", run.id)}>{run.pipeline}</Link>
      <div>
        <RunState run={run} /> · run {shortId(run.id)} · started <Time at={run.created_at} />
        {run.inputs_summary && <p className="mono">{run.inputs_summary}</p>}
        <p className="mute">{gatesOf(run)}</p>
      </div>
      <Link className="button" href={pageOf("run", run.id)}>
        Open run
      </Link>
    </li>
  );
}

/** Return the first items of a list, and a row with a button that shows all of them. */
function useFirst<Item>(items: Item[], noun: string) {
  const [isWhole, setIsWhole] = useState(false);
  const hidden = isWhole ? 0 : items.length - SHOWN;
  const more = hidden > 0 && (
    <li className="more">
      <button onClick={() => setIsWhole(true)}>Show {count(hidden, `more ${noun}`)}</button>
    </li>
  );
  return [isWhole ? items : items.slice(0, SHOWN), more] as const;
}

/** Unresolved failures come first, and among them those that nobody may have seen. */
const rank = (failure: Breakage) =>
  2 * Number(hasRecovered(failure)) + Number(!failure.isAutomatic);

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
  const [shown, moreFailures] = useFirst(
    failures.toSorted((a, b) => rank(a) - rank(b)),
    "failure",
  );
  const [waiting, moreRuns] = useFirst(gated, "waiting run");
  const incomplete = isPartial && (
    <div className="notice ask">
      <p>The job history is unavailable, so failures may be missing from this page.</p>
    </div>
  );
  if (!failures.length && !gated.length && !lost.length && !warnings.length)
    return incomplete || <AllClear failedSteps={failedSteps} />;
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
        {waiting.map((run) => (
          <Gated key={run.id} run={run} />
        ))}
        {moreRuns}
        {shown.filter((failure) => !hasRecovered(failure)).map(broken)}
        {!shown.some(hasRecovered) && moreFailures}
        {warnings.map((warning) => (
          <Warned key={warning.href + warning.name + warning.text} {...warning} />
        ))}
        {shown.filter(hasRecovered).map(broken)}
        {shown.some(hasRecovered) && moreFailures}
      </ul>
    </>
  );
}
