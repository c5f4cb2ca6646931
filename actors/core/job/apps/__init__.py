"""Accept calls by name, and decide which jobs another job may start."""
