// The top of the overview: the node's list, with the last log lines of each failure.

import { createContext, use, useState } from "react";
import { Ansi } from "@/components/job/ansi";
import { RunAgain } from "@/components/job/run-again";
import { Link } from "@/components/link";
import { RerunFailed } from "@/components/pipeline/run-actions";
import { failsItsRun, State } from "@/components/state";
import { proseOf, Time } from "@/components/text";
import { hasPage, pageOf } from "@/lib/address";
import { nounOf } from "@/lib/definitions";
import { count } from "@/lib/format";
import { linesOf, type Line } from "@/lib/log";
import { useApi } from "@/lib/queries";
import type { AttentionItem, AttentionList } from "@/lib/schema";

const SHOWN = 8;
const NOTE = "[jobd] ";
const STILL = { live: false };
const STATES: Record<string, string> = { error: "failed", approval: "needs_approval" };

/** The cause that a row gives above its log lines. */
const Cause = createContext("");

function LastLines({ job, task }: { job: string; task?: number | null }) {
  const { data, error } = useApi("/jobs/{id}/logs", { id: job, task, tail: 3 }, STILL);
  const cause = use(Cause);
  // JobD's notes about the end of an attempt are both in its log and in its detail.
  const isRepeated = ({ text }: Line) =>
    text.startsWith(NOTE) && cause.includes(text.slice(NOTE.length));
  const lines = data?.items.flatMap(linesOf).filter((line) => !isRepeated(line)) ?? [];
  return (
    (error || lines.length > 0) && (
      <pre>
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

function FailedJob({ id }: { id: string }) {
  const job = useApi("/jobs/{id}", { id }, STILL).data;
  if (!job?.finished_at) return null;
  return (
    <>
      <span className="row">
        <RunAgain job={job} />
      </span>
      <LastLinesOfJob id={id} />
    </>
  );
}

function FailedRun({ id }: { id: string }) {
  const run = useApi("/runs/{id}", { id }, STILL).data;
  if (!run?.finished_at) return null;
  return (
    <>
      <span className="row">
        <RerunFailed run={run} />
      </span>
      <LastLinesOfRun id={id} />
    </>
  );
}

function NounOfTrigger({ name }: { name: string }) {
  const namesakes = useApi("/definitions", { name }, STILL).data?.items;
  const definition = namesakes?.find(({ kind }) => kind === "trigger");
  return definition ? nounOf(definition) : namesakes && "trigger";
}

function Item({ kind, id, name, level, problem, detail, since, work, failures }: AttentionItem) {
  const [workKind = "", workId = ""] = work?.split("/") ?? [];
  const own = hasPage(kind) ? pageOf(kind, id) : `/${kind}s`;
  const href = hasPage(workKind) ? pageOf(workKind, workId) : own;
  const Failed = workKind === "run" ? FailedRun : FailedJob;
  return (
    <li aria-label={name}>
      <Link href={href}>{name}</Link>
      <div>
        {href !== own && (
          <>
            <Link href={own}>{kind === "trigger" ? <NounOfTrigger name={id} /> : kind}</Link>{" "}
          </>
        )}
        <State state={STATES[level] ?? "degraded"}>{problem}</State> {since && <Time at={since} />}
        {failures > 1 && ` · ${count(failures, "failure")}`}
        {detail && <p className="mute">{level === "approval" ? detail : proseOf(work, detail)}</p>}
      </div>
      {level === "approval" && (
        <Link className="button" href={href}>
          Open run
        </Link>
      )}
      {work && failures > 0 && (
        <Cause value={detail}>
          <Failed id={workId} />
        </Cause>
      )}
    </li>
  );
}

export function Attention({ items, total, partial }: AttentionList) {
  const [isWhole, setIsWhole] = useState(false);
  const shown = isWhole ? items : items.slice(0, SHOWN);
  return (
    <>
      {partial && (
        <div className="notice ask">
          <p>
            Some <Link href="/jobs?state=failed">failures</Link> may be missing, because there are
            too many or the job history is unavailable.
          </p>
        </div>
      )}
      {!total && !partial && <p className="mute">Nothing needs your attention.</p>}
      {total > 0 && (
        <ul className="attention">
          {shown.map((item) => (
            <Item key={`${item.kind} ${item.id} ${item.problem}`} {...item} />
          ))}
          {total > shown.length && (
            <li className="more">
              {isWhole ? (
                `This list leaves out ${count(total - shown.length, "item")}.`
              ) : (
                <button onClick={() => setIsWhole(true)}>Show {items.length - SHOWN} more</button>
              )}
            </li>
          )}
        </ul>
      )}
    </>
  );
}
