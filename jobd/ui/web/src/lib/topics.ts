import { count } from "./format";
import type { TopicView } from "./schema";

/** Return what is wrong with a topic's partitions, if anything is. */
export function topicTrouble({ unavailable, damaged, lagging }: TopicView) {
  const facts = [
    unavailable && `${count(unavailable, "partition")} unavailable`,
    damaged && `${count(damaged, "partition")} damaged`,
    lagging && `replicas are behind in ${count(lagging, "partition")}`,
  ].filter(Boolean);
  const state = unavailable || damaged ? "unavailable" : "degraded";
  return facts.length ? { state, text: facts.join(", ") } : undefined;
}
