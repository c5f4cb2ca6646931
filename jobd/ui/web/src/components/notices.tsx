// Warnings. Each has a text, a remedy, and a code that leads to its explanation in the manual.

import { url } from "@/lib/api";
import type { NoticeView } from "@/lib/schema";
import { Link } from "./link";
import { prose } from "./text";

export function NoticeCode({ code }: { code: string }) {
  return (
    <Link className="mono code" href={`${url("/manual", { page: "reference/notices" })}#${code}`}>
      {code}
    </Link>
  );
}

/** Name the tasks, steps or nodes that have a notice. The API lists only the first of them. */
function placesOf({ where = [], count = 1 }: NoticeView) {
  const unnamed = count - where.length;
  return where.join(", ") + (where.length && unnamed > 0 ? ` and ${unnamed} more` : "");
}

function Notice({ notice }: { notice: NoticeView }) {
  const { code, text, remedy } = notice;
  const places = placesOf(notice);
  return (
    <div className="notice ask" role="listitem">
      <p>
        {places ? `Warning for ${places}` : "Warning"}: {prose(text)} <NoticeCode code={code} />
      </p>
      {remedy && <p className="mute">{prose(remedy)}</p>}
    </div>
  );
}

/** The warnings of a job, a run or a broadcast, without those that its spec ignores. */
export function Notices({ notices = [] }: { notices?: NoticeView[] }) {
  const shown = notices.filter(({ ignored }) => !ignored);
  if (!shown.length) return null;
  return (
    <div className="stack" role="list" aria-label="Warnings">
      {shown.map((notice, index) => (
        <Notice key={index} notice={notice} />
      ))}
    </div>
  );
}
