import { Loaded } from "../feedback";
import { prose, withCode } from "../text";
import { ChangesSince } from "./changes";
import { useApi } from "@/lib/queries";
import type { RunView } from "@/lib/schema";

/** The steps that a rerun with the latest definition keeps, and the changes that it picks up. */
export default function RerunPlan({ run, from }: { run: RunView; from: string }) {
  const plan = useApi("/runs/{id}/rerun", { id: run.id, since: from, latest: true });
  return (
    <Loaded source={plan} what="the plan">
      {({ steps, notes }) => (
        <div className="context stack">
          <ul>
            {steps.map(({ name, kept, reason, changed }) => (
              <li key={name} className={changed ? "ask" : undefined}>
                {kept ? "Keeps" : "Runs"} <b>{name}</b>: {withCode(reason)}
              </li>
            ))}
          </ul>
          {steps.some((step) => step.changed) && (
            <p>To keep a changed step, select a later step and choose Rerun from here.</p>
          )}
          {notes.map((note) => (
            <p key={note} className="ask">
              {prose(note)}
            </p>
          ))}
          <ChangesSince run={run} />
        </div>
      )}
    </Loaded>
  );
}
