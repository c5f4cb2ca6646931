import { pageOf } from "@/lib/address";
import { displayName, shortId } from "@/lib/format";
import { useApi } from "@/lib/queries";
import { Link } from "../link";
import { Cut } from "../text";

/** Return a job's name with its short id, or undefined if the cluster doesn't know the job. */
export function useJobName(id: string, given?: string | null) {
  const found = useApi("/jobs", { id_prefix: id, limit: 1 }, { enabled: !given, live: false });
  const name = given ?? found.data?.items.map(displayName)[0];
  return name && `${name} ${shortId(id)}`;
}

export function JobLink({ id, name }: { id: string; name?: string | null }) {
  const text = useJobName(id, name);
  if (!text) return <Cut text={id} />;
  return (
    <Link href={pageOf("job", id)} aria-label={text}>
      <Cut text={text} />
    </Link>
  );
}
