"""Controllers (`Home`) that do the work due for jobs, runs, schedules, triggers and hooks."""
