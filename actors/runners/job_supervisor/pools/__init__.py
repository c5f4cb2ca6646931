"""Run attempts in a pool: one runner for all engines, and a package for each engine."""
