"""Planted bugs of pools: each leaves out one thing that the rules ask for."""

from __future__ import annotations

from actors.core import job as jobs
from actors.model import keys
from tests.sim.jobs.bugs import Bug, without


def _starts_adopted(view, key, held, action):
    return jobs.SendStart() if isinstance(action, jobs.SendStart) else action


def _kills_unadopted(view, key, held, action):
    if action == jobs.SendStart(adopts=True) and held is None:
        job = view.get(keys.job(keys.attempt_parts(key)[0]))
        return jobs.SendKill("stop") if job.record.cancel_ms else action
    return action


def _flag(name: str, what: str) -> Bug:
    return Bug(name, what, flags=frozenset({name}))


BUGS = {
    bug.name: bug
    for bug in (
        Bug("claim_no_at_lease", "a claim without at(pool)", {"claim": without("pool/")}),
        Bug("finish_no_at_lease", "a finish without at(pool)", {"end": without("pool/")}),
        Bug("loss_no_at_lease", "a loss without at(pool)", {"give-up": without("pool/")}),
        Bug("take_no_at_lease", "a takeover without at(pool)", {"lease": without("pool/")}),
        Bug("take_no_at_session", "a takeover without at(session)", {"lease": without("session/")}),
        Bug("adopted_started", "an adopted attempt may be started", slot=_starts_adopted),
        Bug("kill_unadopted", "a cancel doesn't adopt the attempt first", slot=_kills_unadopted),
        _flag("any_place", "a node takes over although its pool is at another place"),
        _flag("let_go_drops_exits", "a supervisor that lets go also forgets finished attempts"),
        _flag("starts_in_new_epoch", "an attempt of an earlier epoch is still handed over"),
        _flag("abandoned_started", "an attempt that the supervisor has let go starts anew"),
        _flag("abandoned_killed", "such an attempt counts as killed before its start"),
        _flag("gateway_unfenced", "the gateway serves a former holder"),
        _flag("pod_not_gated", "a Pod can start as soon as it is created"),
        _flag("epoch_unread", "a Pod is released without reading the epoch"),
        _flag("adopter_releases", "an adopter releases a Pod that is still gated"),
        _flag("no_sweep", "strays are not removed"),
        _flag("sweep_ignores_store", "the sweep keeps only the attempts that the supervisor holds"),
        _flag("sweep_ignores_epochs", "the sweep also removes the Pods of later holders"),
        _flag("claims_before_sweep", "a new holder claims before the strays are gone"),
    )
}
_RARE = (
    "loss_no_at_lease",
    "gateway_unfenced",
    "starts_in_new_epoch",
    "claims_before_sweep",
    "abandoned_started",
    "abandoned_killed",
)
NOT_SEEN = dict.fromkeys(_RARE, "a directed schedule of `scenarios.py` shows it")
