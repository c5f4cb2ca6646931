"""The modules share one engine, and with it the images that they import."""

import pytest

from tests.integration.containers.engines import running_engine


@pytest.fixture(scope="package")
def engine():
    with running_engine("docker") as started:
        yield started
