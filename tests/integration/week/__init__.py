"""A week of work on one project, in a shell and under JobD."""
