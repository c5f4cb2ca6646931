"""Routes for pipelines and their runs."""
