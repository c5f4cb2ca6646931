import type { JobView } from "@/lib/schema";

export const ACTOR_LABEL = "jobd.actor";

/** Marks the job of an actor, which runs until it is killed or its program ends. */
export const ActorMark = ({ job }: { job: JobView }) =>
  ACTOR_LABEL in job.labels && <b>Actor · </b>;
