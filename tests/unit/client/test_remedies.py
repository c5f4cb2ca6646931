"""A program that doesn't catch an error still shows its remedy."""

from __future__ import annotations

import pickle
import traceback

from actors.errors import NotFound


def test_a_traceback_shows_the_remedy_once_beside_other_notes():
    error = NotFound("no job")
    error.remedy = "List the jobs."
    error.add_note("At item 1.")
    for each in (error, pickle.loads(pickle.dumps(error))):
        assert traceback.format_exception(each)[1:] == ["List the jobs.\n", "At item 1.\n"]
        assert str(each) == "no job"
    assert len(traceback.format_exception(NotFound("no job"))) == 1
