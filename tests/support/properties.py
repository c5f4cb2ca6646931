"""Hypothesis with fixed inputs. Every property and state machine takes its decorators from here.

`scripts/fuzz properties` sets JOBD_TEST_SEED, and then gets other inputs and many more of them.
"""

from __future__ import annotations

import functools
import gc
import os

import hypothesis
import pytest
from hypothesis import HealthCheck, settings
from hypothesis.internal.conjecture import providers
from hypothesis.stateful import run_state_machine_as_test

_SEED = os.environ.get("JOBD_TEST_SEED")
_FACTOR = 50 if _SEED else 1

settings.register_profile(
    "fixed",
    settings.get_profile("default"),  # the current profile depends on the variable CI
    max_examples=100 * _FACTOR,
    derandomize=True,
    database=None,
    deadline=None,  # a busy machine must not fail a property
    suppress_health_check=[HealthCheck.too_slow],
)
settings.load_profile("fixed")

# Hypothesis parses every module of ours that is loaded, and mixes their constants into the inputs,
# which would then depend on the tests that ran earlier. It has no setting for that.
providers.is_local_module_file = lambda _path: False

if _SEED:  # with the suite's rare full collections, the finished examples would take gigabytes
    gc.set_threshold(50_000, 5, 2)


def _seeded(test):
    return hypothesis.seed(f"{_SEED} {test.__name__}")(test) if _SEED else test


def given(*strategies, **named):
    """Make a test a property, as `hypothesis.given` does."""
    return lambda test: _seeded(hypothesis.given(*strategies, **named)(test))


def examples(count):
    """Give a property this number of examples instead of 100."""
    return settings(max_examples=count * _FACTOR)


def state_machine(*, runs, steps):
    """Make a test of a function that returns a subclass of `RuleBasedStateMachine`."""
    chosen = settings(examples(runs), stateful_step_count=steps)

    def decorate(machine_of):
        @pytest.mark.hypothesis
        @functools.wraps(machine_of)
        def test(**fixtures):
            run_state_machine_as_test(_seeded(machine_of(**fixtures)), settings=chosen)

        return test

    return decorate
