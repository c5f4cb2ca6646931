"""Every schema and operation of openapi.json has a name of its own."""

from __future__ import annotations

from dataclasses import replace

import msgspec
import pytest

from actors.core.spec.broadcast import broadcast_schema
from actors.core.spec.schema import job_schema
from jobd.node.http.app import route_table
from jobd.node.http.openapi import openapi

ROUTES = {route.operation: (path, route) for path, route in route_table()}


def changed(operation, **fields):
    path, route = ROUTES[operation]
    return path, replace(route, **fields)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "noun", "source"),
    [("JobdJobSpec", "Job", job_schema), ("JobdBroadcast", "Broadcast", broadcast_schema)],
)
def test_each_type_of_a_spec_has_exactly_its_own_keys(name, noun, source):
    schemas = openapi(route_table(), "test")["components"]["schemas"]
    written = source()
    for option in written["oneOf"]:
        type_ = option["properties"]["type"]["const"]
        component = schemas[name]["discriminator"]["mapping"][type_].rpartition("/")[2]
        assert schemas[component]["properties"].keys() == {
            *written["properties"],
            *option["properties"],
        }
        assert component == type_.capitalize() + noun


@pytest.mark.parametrize("title", ["job detail", "JOB DETAIL", "command job", "partition offsets"])
def test_a_written_schema_cannot_take_the_name_of_another_schema(title):
    table = [
        changed("put_hook", content=lambda: {"title": title, "type": "object"}),
        ROUTES["submit_job"],
        ROUTES["get_job"],
    ]
    with pytest.raises(ValueError, match="two schemas"):
        openapi(table, "test")


def test_two_classes_of_one_name_are_rejected_instead_of_renamed():
    twin = msgspec.defstruct("JobDetail", [("other", int)], module="elsewhere")
    with pytest.raises(ValueError, match=r"two schemas .* JobDetail"):
        openapi([ROUTES["get_job"], changed("get_hook", returns=twin)], "test")


def test_two_routes_cannot_share_a_method_and_path():
    path, _ = ROUTES["get_job"]
    with pytest.raises(ValueError, match=r"two routes .* GET /api/v1/jobs/\{id\}"):
        openapi([ROUTES["get_job"], (path, ROUTES["get_hook"][1])], "test")


def test_two_routes_cannot_share_an_operation_id():
    _, route = ROUTES["get_job"]
    with pytest.raises(ValueError, match=r"two operations .* get_job"):
        openapi([ROUTES["get_job"], ("/api/v1/other/{id}", route)], "test")
