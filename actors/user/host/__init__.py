"""The process that runs an actor's instance, whether it is a child of its owner or a job."""
