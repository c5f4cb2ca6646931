"""Define a name as a saved job, a schedule, a trigger, a pipeline or a hook."""
