"""Seeded stories in which JobD must lose no file without a reason."""
