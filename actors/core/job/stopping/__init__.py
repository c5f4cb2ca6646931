"""Stop a job, and name the cause of its ending."""
