"""The program of a fork server, which loads something once and then forks for each attempt.

It runs in the job's interpreter, so it imports nothing but the standard library. The job
supervisor's side is `actors/runners/job_supervisor/forked`.
"""
