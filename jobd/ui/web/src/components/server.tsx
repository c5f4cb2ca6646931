// The state of a server on demand, and the ways to reach it.

import { pageOf } from "@/lib/address";
import { API } from "@/lib/api";
import { duration } from "@/lib/format";
import type { ServerView } from "@/lib/schema";
import { Link } from "./link";
import { State } from "./state";
import { prose, Value } from "./text";

export function ServerState({ state, node }: ServerView) {
  if (state === "away") return <State state="degraded">{node} is away</State>;
  return <State state={state}>{node ? `${state} on ${node}` : undefined}</State>;
}

export const ForwardCommand = ({ name }: ServerView) => (
  <Value mono text={`jobctl job forward ${name}`} />
);

export const LastJob = ({ job, detail }: ServerView) =>
  job && <Link href={pageOf("job", job)}>{detail ? prose(detail) : "Show job"}</Link>;

export const serverFacts = (server: ServerView) => ({
  Forward: <ForwardCommand {...server} />,
  URL: <Value mono text={`${location.origin}${API}/servers/${server.name}/`} />,
  "Stops when idle for": duration(server.idle_ms),
  "Last job ended": server.detail && <LastJob {...server} />,
});
