"""Routes for schedules."""

from jobd.api.views.schedule_views import Backfilled, Fired

__all__ = ["Backfilled", "Fired"]  # an earlier release had these classes here
