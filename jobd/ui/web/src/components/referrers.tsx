import { useApi } from "@/lib/queries";

/** Warns about the definitions that would miss an object, such as `secret/api-key`. */
export function Referrers({ to }: { to: string }) {
  const found = useApi("/references", { to }, { live: false }).data;
  if (!found?.total) return null;
  return <p className="ask">It is still needed by {found.definitions.join(", ")}.</p>;
}
