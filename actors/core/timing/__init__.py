"""Time for pure decisions: the cluster clock, the age of retained data, and due times."""
