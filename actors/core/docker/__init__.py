"""Translate the flags of `docker run` and the keys of Docker Compose into the keys of a job."""
