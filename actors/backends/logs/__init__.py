"""Store and read the logs and the large outputs of jobs."""
