// A job's log: it opens at its end, and follows until it is scrolled.

import { memo, useLayoutEffect, useRef, useState, type CSSProperties, type RefObject } from "react";
import { pushParams, setParams, useParams, withParams } from "@/lib/address";
import { count, exact, shortId, stamp } from "@/lib/format";
import { lineNumber, useLog, type Excerpt, type Line } from "@/lib/log";
import { ROOT } from "@/lib/root";
import type { JobDetail } from "@/lib/schema";
import { readWholeLog } from "@/lib/whole-log";
import { Download } from "../download";
import { Loaded } from "../feedback";
import { Choice, NoMatch, Search } from "../filters";
import { Linked } from "../link";
import { Ansi } from "./ansi";

const placeOf = (line: Line, attempt: number) => ({ line: line.seq + 1, attempt, q: null });

const Row = memo(function Row({
  line,
  number,
  attempt,
  term,
  chosen,
  time,
}: {
  line: Line;
  number: number;
  attempt: number;
  term?: string;
  chosen: boolean;
  time?: string;
}) {
  const place = placeOf(line, attempt);
  return (
    <div className={`line ${line.stream}`} aria-current={chosen || undefined}>
      <a
        href={ROOT + withParams(place)}
        title={exact(line.time)}
        tabIndex={-1}
        onClick={(event) => {
          event.preventDefault();
          pushParams(place);
        }}
      >
        {number}
      </a>
      {time && <time dateTime={line.time}>{time}</time>}
      <span>
        <Ansi text={line.text} term={term} />
      </span>
    </div>
  );
});

/** Return how far down the page an element begins, or undefined if that isn't wanted. */
function useTop(element: RefObject<HTMLElement | null>, isWanted?: boolean) {
  const [top, setTop] = useState<number>();
  useLayoutEffect(() => {
    if (!isWanted) return;
    const measured = element.current!;
    const measure = () => setTop(Math.round(measured.getBoundingClientRect().top + scrollY));
    // The page can keep its height while the parts above the element change theirs.
    const observer = new MutationObserver(measure);
    observer.observe(measured.closest("main")!, { childList: true, subtree: true });
    addEventListener("resize", measure);
    measure();
    return () => {
      observer.disconnect();
      removeEventListener("resize", measure);
    };
  }, [isWanted]);
  return isWanted ? top : undefined;
}

interface LinesProps {
  excerpt: Excerpt;
  term?: string;
  around?: number;
  /** Whether the box ends on the first screen. */
  fitsScreen?: boolean;
}

function Lines({ excerpt, term, around, fitsScreen }: LinesProps) {
  const box = useRef<HTMLDivElement>(null);
  const top = useTop(box, fitsScreen);
  const [atEnd, setAtEnd] = useState(true);
  const { timestamps } = useParams();
  const lastTop = useRef(0);
  const [overflows, setOverflows] = useState(false);
  const following = atEnd && around === undefined;
  const { lines, attempt, hasEarlier, hasLater } = excerpt;
  const [first, last] = [lines[0], lines.at(-1)];

  useLayoutEffect(() => {
    if (following) box.current?.scrollTo(0, box.current.scrollHeight);
    setOverflows(box.current !== null && box.current.scrollHeight > box.current.clientHeight);
  }, [lines, following, top]);
  useLayoutEffect(() => {
    box.current?.querySelector("[aria-current]")?.scrollIntoView({ block: "center" });
  }, []);

  // Only scrolling up stops the following: new lines move the end away, too.
  function scrolled({ scrollTop, scrollHeight, clientHeight }: HTMLElement) {
    if (scrollHeight - scrollTop - clientHeight < 8) setAtEnd(true);
    else if (scrollTop < lastTop.current) setAtEnd(false);
    lastTop.current = scrollTop;
  }
  return (
    <div className="log">
      <div
        ref={box}
        role="log"
        style={top ? ({ "--above": `${top}px` } as CSSProperties) : undefined}
        className={top ? "fitted" : undefined}
        aria-label="Log"
        aria-live="off"
        tabIndex={0}
        onScroll={(event) => scrolled(event.currentTarget)}
      >
        {hasEarlier && first && !term && (
          <button onClick={() => setParams(placeOf(first, attempt))}>Show earlier lines</button>
        )}
        {lines.map((line) => (
          <Row
            key={line.seq}
            line={line}
            number={lineNumber(line, excerpt)}
            attempt={attempt}
            term={term}
            time={timestamps && stamp(line.time)}
            chosen={line.seq === around}
          />
        ))}
        {hasLater && last && (
          <button onClick={() => setParams(placeOf(last, attempt))}>Show later lines</button>
        )}
      </div>
      {!following && (overflows || hasLater) && (
        <button
          onClick={() => {
            setParams({ line: null });
            setAtEnd(true);
          }}
        >
          Go to the end
        </button>
      )}
    </div>
  );
}

/** Return the chosen task of a fan-out. If the job has failed, the default is the task at fault. */
export const useTask = (job: JobDetail) => useParams().task ?? job.failed_task?.toString();

/** Return a name for a download that tells it apart from those of other jobs and tasks. */
export const fileName = (job: JobDetail, task: string | number | undefined, end: string) =>
  [job.name, shortId(job.id), job.tasks > 1 && `task${task ?? 0}`, end].filter(Boolean).join("-");

export function TaskChoice({ job }: { job: JobDetail }) {
  const task = useTask(job) ?? "0";
  const fate = job.task_states.failed ? "failed" : "was stopped";
  return (
    job.tasks > 1 && (
      <>
        <Search
          name="task"
          label={`Task number (0 to ${job.tasks - 1})`}
          also={{ line: null, attempt: null }}
        />
        <span className="mute">
          Showing task {task}
          {task === String(job.failed_task) && `, the first that ${fate}`}
        </span>
      </>
    )
  );
}

export function Log({ job, fitsScreen }: { job: JobDetail; fitsScreen?: boolean }) {
  const { attempt, q, line, timestamps } = useParams();
  const task = useTask(job);
  const around = Number(line) > 0 ? Number(line) - 1 : undefined;
  const log = useLog(job, { task, attempt, q, around });
  const shown = log.data?.attempt ?? 0;
  const attempts = Array.from({ length: Math.max(job.attempt, shown) }, (_, index) => [
    index + 1,
    `Attempt ${index + 1}`,
  ]);
  return (
    <div className="stack">
      <div className="row">
        <Search name="q" label="Search the log" also={{ line: null }} />
        <TaskChoice job={job} />
        {attempts.length > 1 && (
          <Choice
            name="attempt"
            label="Attempt"
            unset="Latest attempt"
            options={Object.fromEntries(attempts)}
            also={{ line: null }}
          />
        )}
        <label className="row">
          <input
            type="checkbox"
            checked={Boolean(timestamps)}
            onChange={() => setParams({ timestamps: timestamps ? null : 1 })}
          />
          Timestamps
        </label>
        {shown > 0 && !log.data?.hasExpired && (
          <Download
            name={fileName(job, task, `attempt${shown}.log`)}
            read={() => readWholeLog(job.id, task, shown)}
          />
        )}
        {q && log.data && (
          <span className="mute">
            {log.data.hasEarlier && "The last "}
            {count(log.data.lines.length, "matching line")}
          </span>
        )}
        {log.data?.hasGaps && <span className="ask">Some lines are no longer stored.</span>}
      </div>
      <Loaded source={log} what="the log">
        {(excerpt) =>
          excerpt.lines.length ? (
            <Lines excerpt={excerpt} term={q} around={around} fitsScreen={fitsScreen} />
          ) : excerpt.hasExpired ? (
            <p className="empty mute">
              The log is older than the retention period, so any lines in it have been deleted. To
              keep logs longer, use <code>jobctl cluster retention --logs AGE</code>.
            </p>
          ) : (
            <NoMatch noun="line" filters={{ q, line }}>
              <p className="empty mute">
                {job.reason === "cached" ? (
                  <Linked text={`There is no log, because this job ${job.detail}.`} kind="job" />
                ) : job.finished_at ? (
                  "The log is empty."
                ) : (
                  "The job has not written any output yet."
                )}
              </p>
            </NoMatch>
          )
        }
      </Loaded>
    </div>
  );
}
