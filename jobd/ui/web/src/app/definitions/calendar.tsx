// Seven days of fires, in the zone of the shown times.

import { Loaded } from "@/components/feedback";
import { Link } from "@/components/link";
import { Section } from "@/components/page";
import { Cut } from "@/components/text";
import { pageOf, setParams, useParams } from "@/lib/address";
import { count, day, duration, exact, midnight, timeOfDay, zoneName } from "@/lib/format";
import { useApi } from "@/lib/queries";
import type { UpcomingFire } from "@/lib/schema";

const DAYS = 7;
const DAY_MS = 86_400_000;

/** Return each schedule's first fire, with the count of all its fires. The node counts up to 100. */
function bySchedule(fires: UpcomingFire[]) {
  const firsts = new Map<string, { due_at: string; total: number }>();
  for (const { schedule, due_at, count = 1 } of fires) {
    const first = firsts.get(schedule) ?? { due_at, total: 0 };
    firsts.set(schedule, { ...first, total: first.total + (count || Infinity) });
  }
  return [...firsts];
}

// Each day is read on its own, since a day with a clock change doesn't have 24 hours.
function Day({ ahead }: { ahead: number }) {
  const [start, end] = [midnight(new Date(), ahead), midnight(new Date(), ahead + 1)];
  const fires = useApi("/schedules/upcoming", {
    since: start.toISOString(),
    until: end.toISOString(),
    limit: 1000,
  });
  const shiftMs = DAY_MS - (end.getTime() - start.getTime());
  return (
    <li aria-current={ahead === 0 && "date"}>
      <strong>{day(start)}</strong>
      {shiftMs !== 0 && (
        <span className="ask">
          Clocks go {shiftMs > 0 ? "forward" : "back"} {duration(Math.abs(shiftMs))}
        </span>
      )}
      <Loaded source={fires} what="the scheduled runs">
        {({ items, more }) => (
          <>
            {bySchedule(items).map(([name, { due_at, total }]) => (
              <div key={name}>
                <Link href={pageOf("schedule", name)}>
                  <Cut text={name} />
                </Link>
                <span className="mute" title={exact(due_at)}>
                  {total === Infinity
                    ? "over 100 runs"
                    : total > 1
                      ? count(total, "run")
                      : timeOfDay(due_at)}
                </span>
              </div>
            ))}
            {more && <span className="mute">and more</span>}
          </>
        )}
      </Loaded>
    </li>
  );
}

export function Calendar() {
  const week = Math.max(0, parseInt(useParams().week ?? "") || 0);
  return (
    <Section
      title="Calendar"
      aside={
        <>
          <span className="mute">{zoneName()}</span>
          <button disabled={!week} onClick={() => setParams({ week: week - 1 || null })}>
            Earlier
          </button>
          <button onClick={() => setParams({ week: week + 1 })}>Later</button>
        </>
      }
    >
      <ol className="calendar">
        {Array.from({ length: DAYS }, (_, index) => (
          <Day key={index} ahead={week * DAYS + index} />
        ))}
      </ol>
    </Section>
  );
}
