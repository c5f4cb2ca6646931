"""Each place starts once for all tests."""

import pytest

from tests.environments.places.places import PLACES


@pytest.fixture(scope="package", params=PLACES)
def place_name(request):
    return request.param


@pytest.fixture(scope="package")
def place(place_name, tmp_path_factory):
    with PLACES[place_name](tmp_path_factory.mktemp(place_name)) as ready:
        yield ready
