"""Run a test once for each row of a table. A row's name says why the row exists."""

import inspect

import pytest


def table(rows):
    """Pass the values of each row as the test's first arguments. Any others are fixtures."""

    def with_rows(test):
        width = len(next(iter(rows.values())))
        names = list(inspect.signature(test).parameters)[:width]
        return pytest.mark.parametrize(names, rows.values(), ids=list(rows))(test)

    return with_rows
