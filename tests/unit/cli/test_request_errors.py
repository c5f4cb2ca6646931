"""The remedies that jobctl adds to a node's errors."""

from jobd.cli.base.request_errors import refusal_of


def test_an_unknown_route_points_to_the_version_of_the_node():
    assert "too old" in refusal_of(404, b'{"detail": "no such route"}').remedy
    assert not refusal_of(404, b'{"detail": "there is no dataset a"}').remedy
