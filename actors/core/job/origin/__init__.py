"""Decide what a job runs and where it comes from: its code, input, date and starter."""
