"""An attempt on Ray is either started or reported as not started, but never both."""

import asyncio
import os
from collections import defaultdict
from pathlib import Path
from unittest import mock

import pytest

from actors.runners.ray_gateway.attempts import Attempts
from actors.runners.ray_gateway.start_permits import StartPermits


@pytest.mark.parametrize("is_successor_first", [True, False])
def test_only_one_of_two_gateways_gets_an_attempt(tmp_path, is_successor_first):
    async def race():
        attempts = Attempts(mock.Mock(), StartPermits(tmp_path), lambda _: None)
        record, successor = attempts.attach("a", defaultdict(int), b""), StartPermits(tmp_path)
        assert not is_successor_first or successor.take("a")
        assert (attempts.claim(record, mock.Mock()) is None) == is_successor_first
        assert not successor.take("a")
        record.life.cancel()
        attempts.attach("cancelled", defaultdict(int), b"")
        attempts.forget("cancelled")

    asyncio.run(race())
    assert not list(tmp_path.iterdir())


def test_a_permit_from_before_a_reboot_is_invalid_and_is_removed_later(tmp_path):
    with mock.patch.object(Path, "read_bytes", return_value=b"an earlier boot"):
        assert StartPermits(tmp_path).issue("a")
    assert not StartPermits(tmp_path).take("a")
    os.utime(*tmp_path.iterdir(), (0, 0))
    StartPermits(tmp_path)
    assert not list(tmp_path.iterdir())


def test_the_directory_of_another_user_is_not_trusted(tmp_path):
    permits = StartPermits(tmp_path)
    assert permits.issue("a")
    with mock.patch.object(os, "geteuid", return_value=os.geteuid() + 1):
        assert not permits.take("a") and not permits.issue("b")


def test_an_attempt_starts_once_even_if_it_got_no_permit(tmp_path):
    async def claims():
        attempts = Attempts(mock.Mock(), StartPermits(tmp_path / "missing/top"), lambda _: None)
        record = attempts.attach("a", defaultdict(int, argv=1), b"input")
        record.life.cancel()
        return [attempts.claim(record, mock.Mock()) for _ in range(2)]

    first, second = asyncio.run(claims())
    assert (first[1], second) == (b"input", None)
