"""The table of all routes."""

from __future__ import annotations

from typing import Final

from jobd.api import kv, starts
from jobd.api.access import invites, providers, secrets, sessions, sign_in, tokens
from jobd.api.broadcasts import broadcasts
from jobd.api.cluster import (
    actor_tree,
    audit_trail,
    authority,
    backups,
    client_keys,
    cluster,
    diagnostics,
    gpus,
    health,
    join_tokens,
    node_changes,
    node_disk,
    retention,
)
from jobd.api.define import routes as define
from jobd.api.files import dataset_pushes, datasets, file_sets, workspaces
from jobd.api.history import sql
from jobd.api.jobs import (
    app_calls,
    apps,
    calls,
    deploys,
    job_comparison,
    job_details,
    job_files,
    job_folders,
    job_keeping,
    job_logs,
    job_metrics,
    job_overview,
    job_plan,
    job_summary,
    job_usage,
    jobs,
    live_files,
    log_pages,
    maps,
    modules,
    outcome,
    pools,
    queue,
    references,
    tunnels,
)
from jobd.api.overview import app_status, attention, changes, definitions, series, sources, why
from jobd.api.pipelines import gates, pipelines, reruns, runs
from jobd.api.routing.route import Route
from jobd.api.schedules import backfills, schedule_preview, schedules
from jobd.api.streams import consumers, groups, topic_records, topic_tail, topics
from jobd.api.triggers import events, hooks, registrations, servers, triggers, webhooks

ROUTES: Final[tuple[Route, ...]] = (
    *jobs.ROUTES,
    *queue.ROUTES,
    *job_keeping.ROUTES,
    *job_plan.ROUTES,
    *job_details.ROUTES,
    *job_files.ROUTES,
    *job_folders.ROUTES,
    *live_files.ROUTES,
    *job_logs.ROUTES,
    *log_pages.ROUTES,
    *job_comparison.ROUTES,
    *job_summary.ROUTES,
    *job_overview.ROUTES,
    *job_metrics.ROUTES,
    *job_usage.ROUTES,
    *tunnels.ROUTES,
    *calls.ROUTES,
    *maps.ROUTES,
    *why.ROUTES,
    *attention.ROUTES,
    *references.ROUTES,
    *pipelines.ROUTES,
    *runs.ROUTES,
    *reruns.ROUTES,
    *gates.ROUTES,
    *broadcasts.ROUTES,
    *events.ROUTES,
    *topics.ROUTES,
    *topic_records.ROUTES,
    *topic_tail.ROUTES,
    *changes.ROUTES,
    *groups.ROUTES,
    *triggers.ROUTES,
    *servers.ROUTES,
    *consumers.ROUTES,
    *hooks.ROUTES,
    *webhooks.ROUTES,
    *kv.ROUTES,
    *apps.ROUTES,
    *deploys.ROUTES,
    *app_calls.ROUTES,
    *app_status.ROUTES,
    *outcome.ROUTES,
    *modules.ROUTES,
    *file_sets.ROUTES,
    *datasets.ROUTES,
    *dataset_pushes.ROUTES,
    *workspaces.ROUTES,
    *registrations.ROUTES,
    *schedule_preview.ROUTES,
    *schedules.ROUTES,
    *backfills.ROUTES,
    *starts.ROUTES,
    *definitions.ROUTES,
    *define.ROUTES,
    *sources.ROUTES,
    *tokens.ROUTES,
    *invites.ROUTES,
    *sessions.ROUTES,
    *sign_in.ROUTES,
    *providers.ROUTES,
    *secrets.ROUTES,
    *sql.ROUTES,
    *audit_trail.ROUTES,
    *cluster.ROUTES,
    *retention.ROUTES,
    *diagnostics.ROUTES,
    *node_disk.ROUTES,
    *node_changes.ROUTES,
    *gpus.ROUTES,
    *pools.ROUTES,
    *series.ROUTES,
    *join_tokens.ROUTES,
    *authority.ROUTES,
    *client_keys.ROUTES,
    *actor_tree.ROUTES,
    *backups.ROUTES,
    *health.ROUTES,
)


def operations() -> dict[str, Route]:
    """Return the routes that every transport has, by operation. Raises ValueError for a repeat."""
    table = {route.operation: route for route in ROUTES}
    if len(table) != len(ROUTES):
        raise ValueError("two routes have the same operation")
    return {name: route for name, route in table.items() if not route.http_only}
