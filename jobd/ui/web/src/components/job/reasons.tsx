// Why a job doesn't start, or wouldn't: the scheduler's reasons, node by node.

import { sentence } from "@/lib/format";
import { useApi } from "@/lib/queries";
import type { JobView, Plan } from "@/lib/schema";
import type { Reason } from "@/lib/waiting";
import { Loaded } from "../feedback";
import { Linked } from "../link";
import { State } from "../state";
import { Time } from "../text";

/** The OpenAPI document leaves this shape open; actors/core/scheduling/explain.py defines it. */
type Explanation = {
  reasons?: Reason[];
  nodes?: { node: string; name: string; reasons: Reason[]; irrelevant?: boolean }[];
};

function Message({ message, due_ms, job, holders = [] }: Reason) {
  const named = (job ? [job] : holders.slice(0, 3)).filter((id) => !message.includes(id));
  return (
    <>
      <Linked text={[message, ...new Set(named)].join(" · ")} kind="job" />
      {due_ms ? (
        <>
          {" "}
          · due <Time at={due_ms} />
        </>
      ) : null}
    </>
  );
}

function Reasons({ reasons = [], nodes = [] }: Explanation) {
  return (
    <>
      {reasons.map((reason, index) => (
        <p key={index}>
          <Message {...reason} message={sentence(reason.message)} />
        </p>
      ))}
      {nodes
        .filter((each) => !each.irrelevant)
        .flatMap(({ node, name, reasons }) =>
          reasons.map((reason, index) => (
            <p key={node + index}>
              <strong>{name}</strong>: <Message {...reason} />
            </p>
          )),
        )}
    </>
  );
}

/** Every job passes through short phases, for which the notice would only flicker. */
const isLasting = ({ phase_s }: Reason) => phase_s === undefined || phase_s >= 2;

export function WhyItWaits({ job }: { job: JobView }) {
  const explanation = useApi("/jobs/{id}/explain", { id: job.id }, { everyMs: 2000 });
  const isInHeader = ({ code }: Reason) => code === "no_room" && job.gpu_wait;
  const all = (explanation.data as Explanation | undefined)?.reasons ?? [];
  const reasons = all.filter((reason) => isLasting(reason) && !isInHeader(reason));
  const running = job.state === "running" && reasons[0]?.code !== "pool_wait";
  if (running && !reasons.length) return null;
  const title = running ? "What this job is doing" : "Why this job is waiting";
  return (
    <section className="notice" aria-label={title}>
      <h2>{title}</h2>
      <Loaded source={explanation} what="the reasons">
        {(data) => <Reasons {...data} reasons={reasons} />}
      </Loaded>
    </section>
  );
}

export function WaitingReasons({ id }: { id: string }) {
  const explanation = useApi("/jobs/{id}/explain", { id }, { live: false, everyMs: 5000 });
  return (
    <Loaded source={explanation} what="the reasons">
      {(data) => <Reasons {...data} />}
    </Loaded>
  );
}

/** The triggers of a normalized spec for which nobody knows when a job will start. */
const UNTIMED = ["manual", "events", "webhook", "stream", "serve"];

export function Forecast({ plan }: { plan: Plan }) {
  const isUntimed = Object.keys(plan.spec.trigger ?? {}).some((key) => UNTIMED.includes(key));
  return (
    <div className="notice" role="status">
      <p>
        {plan.fits ? (
          <State state="ok">The cluster can run this job</State>
        ) : (
          <State state="pending">The cluster cannot run this job right now</State>
        )}
      </p>
      {isUntimed && <p>This spec saves the job, for you or its trigger to start.</p>}
      <Reasons
        reasons={isUntimed && plan.fits ? [] : (plan.reasons as Reason[])}
        nodes={plan.fits ? [] : (plan.nodes as Explanation["nodes"])}
      />
    </div>
  );
}
