"""Every ActorDied says why the actor ended, whichever way the error takes to the caller."""

from __future__ import annotations

import pytest

import actors
from actors.errors import ActorDied, DeadLetter
from actors.runtime.codec.envelope import decode_error, encode_error
from actors.user.graveyard import Graveyard
from actors.user.ref import Ref
from actors.user.task_error import as_raised_here, task_error
from tests.unit.remote.actor_classes import Counter

pytestmark = pytest.mark.slow  # each actor is a process


def test_the_reason_passes_through_actors_that_called_the_killed_one():
    victim = Counter.remote()
    victim.add.remote().get(timeout=60)
    actors.kill(victim)

    class Inner:
        def call(self):
            return victim.add.remote().get()

    inner = actors.remote(Inner).remote()

    class Outer:
        def call(self):
            return inner.call.remote().get()

    with pytest.raises(ActorDied) as died:
        actors.remote(Outer).remote().call.remote().get(timeout=60)
    assert (died.value.reason, died.value.last_call) == ("killed", "add")


def test_the_reason_passes_to_another_process():
    death = ActorDied("Counter was killed")
    death.reason = "killed"
    sent = decode_error(encode_error(task_error(death, "Inner.call")))
    assert as_raised_here(sent).reason == "killed"


@pytest.mark.parametrize("attributes", [None, 7, [1], {"message": 7, "__class__": 7}])
def test_a_peer_sets_only_the_attributes_that_the_error_declares(attributes):
    sent = task_error(ActorDied("gone"), "Inner.call")
    sent.attributes = attributes
    assert "gone" in as_raised_here(sent).message


def test_an_actor_whose_process_has_ended_has_a_reason():
    ref = Ref("jobd://p-1/actor/1", 1)
    ref.fail(DeadLetter("there is no process p-1"))
    with pytest.raises(ActorDied) as died:
        ref.get()
    assert died.value.reason == "its process has ended"


def test_a_death_that_is_no_longer_remembered_has_a_reason():
    assert "so long ago" in Graveyard().death_of("jobd://p-1/actor/1").reason
