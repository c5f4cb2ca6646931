"""The files and lines through which a job, its job supervisor and its node inform each other."""
