// The node's list of what needs a person. The overview shows it, and the tab's title counts it.

import { createContext, use } from "react";
import { useApi, type Source } from "./queries";
import type { AttentionList } from "./schema";

// Pools and topics can get into trouble, and recover, without a write to the store.
export const useAttention = () => useApi("/attention", {}, { background: true, everyMs: 10_000 });

export const AttentionContext = createContext<Source<AttentionList>>({
  data: undefined,
  error: null,
  refetch() {},
});

/** Return the item of a definition that waits for its node, before that counts as stuck. */
export function useNodeWait(kind?: string, name?: string) {
  const items = use(AttentionContext).data?.items;
  return items?.find(
    (item) => item.kind === kind && item.id === name && item.problem === "is waiting",
  );
}
