"""What returns from the folder of an attempt in a pool."""

from __future__ import annotations

from actors.core.files.pool_folder import (
    Outcome,
    is_replaceable,
    is_searched,
    is_worth_returning,
    size_problem,
)
from actors.core.supervisor.pools.folder_terms import FolderTerms
from tests.support.tables import table

TERMS = FolderTerms(costly_after_ms=60_000, share_bytes=1024)


def ended(ran_ms=60_000, exit_code=0, was_stopped=False, **fields):
    return Outcome(ran_ms, exit_code, was_stopped, **fields)


MODEL = {"artifacts": ("model",)}
NO_MODEL = MODEL | {"has_unmatched": True}


@table(
    {
        "a costly success without artifacts": (TERMS, ended(), True),
        "a cheap success": (TERMS, ended(59_999), False),
        "a success keeps only its artifacts": (TERMS, ended(**MODEL), False),
        "a costly failure": (TERMS, ended(exit_code=1, **MODEL), True),
        "a costly job that a signal ended": (TERMS, ended(exit_code=None, **MODEL), True),
        "a stopped job that exits with 0": (TERMS, ended(was_stopped=True, **MODEL), True),
        "a cheap failure": (TERMS, ended(1, exit_code=1), False),
        "a cheap job with an unmatched pattern": (TERMS, ended(1, **NO_MODEL), True),
        "a cheap job that was stopped early": (TERMS, ended(1, None, True, **NO_MODEL), False),
        "an earlier holder": (None, ended(exit_code=1), False),
        "an earlier holder with an unmatched pattern": (None, ended(**NO_MODEL), True),
    }
)
def test_whose_folder_is_searched(terms, outcome, expected):
    assert is_searched(terms, outcome) is expected


@table(
    {
        "a model": ("ckpt/last.pt", False),
        "a hidden file": (".state", False),
        "an environment": ("app/.venv", True),
        "bytecode": ("train.pyc", True),
    }
)
def test_what_stays_in_the_pool(path, expected):
    assert is_replaceable(path) is expected


@table(
    {
        "nothing was written": ([], ended(), False),
        "only artifacts": (["model/a"], ended(**MODEL), False),
        "more than artifacts": (["model/a", "log"], ended(**MODEL), True),
        "an empty folder explains an unmatched pattern": ([], ended(**NO_MODEL), True),
    }
)
def test_which_files_are_worth_returning(written, outcome, expected):
    assert is_worth_returning(written, outcome) is expected


TOO_LARGE = (
    "the job has written 2.0 KiB there, but the holder's share for files is 1.0 KiB "
    "(storage.files.max_percent)"
)


@table(
    {
        "the whole share": (TERMS, 1024, ""),
        "more": (TERMS, 2048, TOO_LARGE),
        "no limit": (FolderTerms(0, 0), 2048, ""),
        "an earlier holder": (None, 2048, ""),
    }
)
def test_files_must_fit_the_holders_share(terms, size_bytes, problem):
    assert size_problem(terms, size_bytes) == problem
