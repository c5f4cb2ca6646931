import type { JobView } from "@/lib/schema";

/** Marks a job that somebody keeps. It comes first in a cell, whose end may be cut off. */
export const KeptMark = ({ job }: { job: Pick<JobView, "is_kept"> }) =>
  job.is_kept && <b title="No age or limit deletes this.">Kept · </b>;
