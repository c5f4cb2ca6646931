"""Routes for jobs, their logs, outputs and artifacts, and stored modules."""
