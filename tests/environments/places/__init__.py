"""One table of programs, in every place where a job can run."""
