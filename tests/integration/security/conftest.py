"""Fixtures for the tests of the HTTP guard."""

from contextlib import closing

import pytest

from tests.integration.security.raw_client import RawClient


@pytest.fixture
def client(shared):
    """A client of the module's facade."""
    with closing(RawClient(shared.port)) as opened:
        yield opened
