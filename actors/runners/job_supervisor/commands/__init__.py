"""The runner for commands, which are local processes in their own sessions."""

from __future__ import annotations
