"""Starts the instances of an actor as child processes or as a job, and passes calls to them."""
