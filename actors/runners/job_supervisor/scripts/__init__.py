"""The runner for JavaScript jobs: a pool of worker processes that each run one job at a time."""

from __future__ import annotations
