// The settings of a topic: in words, and the actions that set them.

import { pageOf } from "@/lib/address";
import { json, url } from "@/lib/api";
import { conditional, option, type Command } from "@/lib/command";
import { bytes, duration } from "@/lib/format";
import type { TopicSettings } from "@/lib/schema";
import { Action } from "../action";

const COMPACT = { "": "Keep all records", yes: "Keep only the last record of each key" };
const LOOPS = { "": "Stop jobs that keep starting each other", yes: "Allow loops" };

/** Return "7 d, 10 GiB a partition". */
export function retention({ retention_ms: ms, retention_bytes: size, compact }: TopicSettings) {
  const limits = [ms && duration(ms), size && `${bytes(size)} a partition`, compact && "compacted"];
  return limits.filter(Boolean).join(", ") || "unlimited";
}

type Values = { partitions?: string } & Record<"age" | "size" | "compact" | "loops", string>;

/** Return the call that sets these values. An empty one stays as it is. */
const put = (topic: string, { partitions, age, size, compact, loops }: Values): Command => ({
  method: "PUT",
  path: url("/streams/{topic}", { topic }),
  ...json({
    partitions: partitions ? Number(partitions) : undefined,
    retention: age || undefined,
    retention_size: size || undefined,
    compact: Boolean(compact),
    allow_loops: Boolean(loops),
  }),
  jobctl: [
    ...["stream", "create", topic],
    ...option("partitions", partitions),
    ...option("retention", age),
    ...option("retention-size", size),
    compact ? "--compact" : "--no-compact",
    loops ? "--allow-loops" : "--no-allow-loops",
  ],
});

function fieldsOf(now?: TopicSettings) {
  const stays = (text: string | 0 | null) => `Stays ${text || "unlimited"}`;
  return {
    age: {
      label: "Keep records for",
      placeholder: now
        ? `${stays(now.retention_ms && duration(now.retention_ms))}. Or 30d, unlimited`
        : "7d, or unlimited if compacted",
    },
    size: {
      label: "Keep of each partition",
      placeholder: now
        ? `${stays(now.retention_bytes && bytes(now.retention_bytes))}. Or 10GiB, unlimited`
        : "unlimited, or a size such as 10GiB",
    },
    compact: { label: "Compaction", options: COMPACT, initial: now?.compact ? "yes" : "" },
    loops: { label: "Loops", options: LOOPS, initial: now?.allow_loops ? "yes" : "" },
  };
}

export function NewTopic() {
  return (
    <Action
      label="New topic"
      title="Create topic"
      note="The number of partitions can't be changed later."
      main
      scopes={["write"]}
      fields={{
        name: { label: "Name", placeholder: "orders.created", required: true },
        partitions: { label: "Partitions", type: "number", initial: "1", required: true },
        ...fieldsOf(),
      }}
      command={({ name, ...values }) => conditional(put(name, values))}
      goTo={({ name }: TopicSettings) => pageOf("topic", name)}
    />
  );
}

export function ChangeTopic({ topic }: { topic: TopicSettings }) {
  return (
    <Action
      label="Change"
      title={`Change topic ${topic.name}`}
      note="Records that the new settings don't keep are deleted for good."
      scopes={["write"]}
      fields={fieldsOf(topic)}
      command={(values) => conditional(put(topic.name, values), topic.revision)}
    />
  );
}
