import type { JobView } from "./schema";

const PREFIX = "sweep.";

/** Return the values that tell a job from the others of its sweep, such as `lr=1e-5`. */
export const sweptValues = ({ labels }: Pick<JobView, "labels">) =>
  Object.entries(labels)
    .filter(([name]) => name.startsWith(PREFIX))
    .map(([name, value]) => `${name.slice(PREFIX.length)}=${value}`)
    .sort();
