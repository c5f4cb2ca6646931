"""The numbers of named records in a cluster, which only their users delete."""

from __future__ import annotations

import pytest

from tests.unit.limits.reaching import reach


@pytest.mark.limits(SECRETS=2)
def test_secrets(node) -> None:
    full = reach("SECRETS", lambda n: node.call("PUT", f"/secrets/s{n}", b"a secret value"))
    node.call("PUT", "/secrets/s1", b"another value")
    with full.remedy("delete the secrets"):
        node.call("DELETE", "/secrets/s0")
