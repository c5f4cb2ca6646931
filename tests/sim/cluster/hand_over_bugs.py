"""Planted bugs of the hand-over: each breaks one rule of `actors/core/hand_over.py`."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from typing import Any, Final
from unittest import mock

from msgspec.structs import replace

from actors.controllers.pipeline_run import PipelineRun, _GiveUp
from actors.core import hand_over, job
from actors.core.ownership.homes import ranks
from actors.execution.attempt.attempt_end import AttemptEnd
from actors.execution.scheduler import Scheduler
from actors.execution.scheduling import claimer, lender, placer, room_maker
from actors.execution.scheduling.claimer import Claimer
from actors.execution.scheduling.placer import Placer
from actors.model import keys
from actors.store.replica_messages import HandOver


def _instead(owner: Any, name: str, plant: Callable[..., Any]) -> Any:
    """Return a patch whose function gets the real function as its first argument."""
    real = getattr(owner, name)
    return mock.patch.object(owner, name, lambda *args: plant(real, *args))


def _handler(actor: Any, kind: type, plant: Callable[..., Any]) -> Any:
    real = actor._handlers[kind]
    return mock.patch.dict(actor._handlers, {kind: lambda *args: plant(real, *args)})


def _any_owner(real, view, peers, run_id):
    return ranks(view, peers.voters(), keys.run(run_id))[0]


def _items_too(real, view, job_id, finish):
    return view.get(keys.job(job_id)).record.run


def _never_alone(real, end, txn, ending):
    end._was_refused = False
    return real(end, txn, ending)


def _as_owner(real, run, message, context):
    with mock.patch.object(run._homes, "rank", lambda _: 0):
        return real(run, message, context)


def _placed_again(real, actor, message, context):
    return real(actor, replace(message, is_placed=False), context)


def _always(*_: Any) -> bool:
    return True


def _never(*_: Any) -> bool:
    return False


BUGS: Final[dict[str, tuple[Any, ...]]] = {
    "suspicion_ignored": (_instead(hand_over, "receiver_for", _any_owner),),
    "items_handed_over": (_instead(hand_over, "ended_step_of", _items_too),),
    "session_unchecked": (_instead(hand_over, "in_session", lambda _, finish, *__: finish),),
    "long_wait": (mock.patch.object(hand_over, "HAND_OVER_S", 2 * hand_over.HAND_OVER_S),),
    "never_alone": (_instead(AttemptEnd, "_submit_finish", _never_alone),),
    "old_view_extends": (_instead(hand_over, "may_extend", lambda real, *a: real(*a[:2], 0)),),
    "anyone_extends": (_handler(PipelineRun, HandOver, _as_owner),),
    "run_waits_not": (
        mock.patch.object(PipelineRun, "_look_at_hand_over", PipelineRun._forget_hand_over),
    ),
    "run_waits_forever": (_handler(PipelineRun, _GiveUp, lambda *_: None),),
    "ranked_as_full": (_instead(Placer, "_best_node", lambda real, *a: real(*a[:2], ())),),
    "room_not_taken": (
        _instead(Claimer, "claim_in_place_of", lambda real, own, _, txn: real(own, "", txn)),
    ),
    "usual_node_ignored": (_instead(hand_over, "as_placed", lambda _, __, work, ___: work.spec),),
    "passed_on_again": (_handler(Scheduler, HandOver, _placed_again),),
    "choice_trusted": tuple(
        mock.patch.object(each, "fits", _always) for each in (claimer, lender, placer, room_maker)
    ),
    "backlog_ignored": (
        mock.patch.object(hand_over, "_may_have_rival", _never),
        mock.patch.object(Claimer, "_has_rival", _never),
    ),
    "permit_ignored": (
        _instead(hand_over, "_may_have_rival", lambda _, *a: bool(len(a[2].backlog))),
    ),
    "any_job_claimed": (
        mock.patch.object(hand_over, "can_claim_with_accept", _always),
        mock.patch.object(job, "can_claim_with_accept", _always),
    ),
}


@contextmanager
def planted(name: str) -> Iterator[None]:
    """Have the product with a bug."""
    with ExitStack() as stack:
        for patch in BUGS[name]:
            stack.enter_context(patch)
        yield
