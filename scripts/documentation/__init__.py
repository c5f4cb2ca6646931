"""The generators of the reference pages and the website, which `scripts/docs` runs."""
