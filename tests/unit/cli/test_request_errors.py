"""The remedies that jobctl adds to a node's errors."""

from jobd.api.base.failure import error_of


def test_an_unknown_route_points_to_the_version_of_the_node():
    assert "too old" in error_of(404, b'{"type": "not_found", "detail": "no such route"}').remedy
    assert not error_of(404, b'{"type": "not_found", "detail": "there is no dataset a"}').remedy


def test_an_unknown_method_points_to_the_version_of_the_node():
    problem = b'{"type": "method_not_allowed", "detail": "this path does not support GET"}'
    assert "too old" in error_of(405, problem).remedy
