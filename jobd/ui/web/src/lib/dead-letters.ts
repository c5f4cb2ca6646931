import { get } from "./api";
import type { TopicView } from "./schema";

/**
 * Return how many dead letters a group has yet to process again. A redrive leaves them in their
 * topic, and moves the group's cursor in that topic past them.
 */
export async function openDeadLetters(letters: TopicView | undefined, group: string) {
  if (!letters?.records) return 0;
  const { items } = await get("/streams/{topic}/groups", { topic: letters.name, limit: 500 });
  return items.find(({ name }) => name === group)?.lag_records ?? letters.records;
}
