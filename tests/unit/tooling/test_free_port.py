"""Ports that are chosen before their processes start."""

from __future__ import annotations

from jobd.dev.free_port import free_port


def test_no_port_is_handed_out_twice_while_nobody_has_taken_it() -> None:
    assert len({free_port() for _ in range(500)}) == 500
