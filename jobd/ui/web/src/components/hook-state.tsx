import type { HookView } from "@/lib/schema";
import { State } from "./state";

export function HookState({ disabled, failure, health, pending }: HookView) {
  if (disabled) return <State state="disabled" />;
  if (failure || (health && health.state !== "healthy")) return <State state="failing" />;
  return pending ? <State state="pending">{pending} pending</State> : <State state="active" />;
}
