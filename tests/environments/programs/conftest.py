import pytest

from tests.integration.containers.engines import running_engine


@pytest.fixture(scope="package")
def engine():
    with running_engine("docker") as started:
        yield started
