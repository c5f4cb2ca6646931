import { count, tally } from "@/lib/format";
import { useApi } from "@/lib/queries";
import type { JobSummary } from "@/lib/schema";
import { Link } from "../link";

/** How many jobs are in each state. The API counts jobs that only wait in a pool as running. */
export function JobTally({ summary, period }: { summary: JobSummary; period: string }) {
  const { total, states } = summary;
  const hasRunning = Boolean(states.running);
  const pools = useApi("/pools", {}, { enabled: hasRunning, everyMs: 5000 }).data;
  const waiting = pools?.items.reduce((sum, pool) => sum + (pool.waiting ?? 0), 0) ?? 0;
  return (
    <>
      {count(total, "job")}
      {period}
      {total > 0 && `: ${tally(states)}`}
      {hasRunning && waiting > 0 && (
        <>
          {" · "}
          <Link href="/pools">{count(waiting, "attempt")} waiting in pools</Link>
        </>
      )}
    </>
  );
}
