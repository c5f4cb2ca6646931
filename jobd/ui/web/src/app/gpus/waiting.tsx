import { Loaded } from "@/components/feedback";
import { WaitingReasons } from "@/components/job/reasons";
import { Link } from "@/components/link";
import { Section } from "@/components/page";
import { Elapsed } from "@/components/text";
import { pageOf } from "@/lib/address";
import { count } from "@/lib/format";
import { useRead } from "@/lib/queries";
import { jobsWaitingForGpus } from "@/lib/waiting";

const SHOWN = 8;

/** The jobs that wait for a GPU, oldest first, each with the scheduler's reasons. */
export function Waiting() {
  return (
    <Section title="Waiting for a GPU">
      <Loaded
        source={useRead(["waiting for GPUs"], jobsWaitingForGpus, { everyMs: 10_000 })}
        what="the queue"
      >
        {({ jobs, hasMore }) => (
          <>
            <ul className="attention">
              {jobs.slice(0, SHOWN).map((job) => (
                <li key={job.id} aria-label={job.name}>
                  <Link href={pageOf("job", job.id)}>{job.name}</Link>
                  <div>
                    <WaitingReasons id={job.id} />
                  </div>
                  <span className="mute">
                    <Elapsed from={job.since} />
                  </span>
                </li>
              ))}
            </ul>
            {!jobs.length && !hasMore && <p className="mute">No job is waiting for a GPU.</p>}
            {(hasMore || jobs.length > SHOWN) && (
              <p className="mute">
                {hasMore
                  ? "Only the newest jobs were checked."
                  : `This list leaves out ${count(jobs.length - SHOWN, "newer job")}.`}{" "}
                <Link href="/jobs?state=pending">Show all pending jobs</Link>
              </p>
            )}
          </>
        )}
      </Loaded>
    </Section>
  );
}
