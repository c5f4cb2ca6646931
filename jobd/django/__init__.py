"""A backend for Django's tasks: `TASKS = {"default": {"BACKEND": "jobd.django.Backend"}}`."""

from __future__ import annotations

from jobd.django.backend import Backend

__all__ = ["Backend"]
