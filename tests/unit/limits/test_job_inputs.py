"""The checks before a job starts: of its files, its event, and the pools that may run it."""

from __future__ import annotations

import tarfile

import pytest

from actors import limits
from actors.core.supervisor.pools.ray import RaySettings
from actors.core.supervisor.pools.settings import PoolSettings
from actors.errors import ConfigError
from actors.runners.job_supervisor.scripts import module_files
from jobd.node.config.pools import check_pools
from tests.integration.node_process import until
from tests.unit.limits.reaching import reach, refused, states


@pytest.mark.parametrize(
    "name",
    [
        pytest.param("SCRIPT_FILES", marks=pytest.mark.limits(SCRIPT_FILES=2)),
        pytest.param("SCRIPT_FILES_BYTES", marks=pytest.mark.limits(SCRIPT_FILES_BYTES=2)),
    ],
)
def test_the_modules_of_a_script(tmp_path, name) -> None:
    def add_module(n: int) -> None:
        (tmp_path / f"{n}.js").write_text("1")
        assert f"{n}.js" in dict(module_files._read(tmp_path))

    with reach(name, add_module).remedy("Leave"):
        (tmp_path / "0.js").unlink()


@pytest.mark.slow
@pytest.mark.limits(WASM_MODULE_BYTES=8)
def test_a_webassembly_module(tmp_path) -> None:
    from actors.runners.wasm.call import GuestFailed
    from actors.runners.wasm.compiled import _read

    file = tmp_path / "a.wasm"
    file.write_bytes(b"\0asm".ljust(9))
    with pytest.raises(GuestFailed, match="has 9 bytes; the limit is 8 "):
        _read(str(file))
    file.write_bytes(b"\0asm".ljust(8))
    assert _read(str(file))


@pytest.mark.limits(FILE_PATH_BYTES=10)
def test_the_length_of_a_path(node) -> None:
    def upload(length: int) -> None:
        archive = tarfile.TarInfo("x" * length).tobuf() + bytes(1024)
        node.call("POST", "/filesets", archive, headers={"Content-Type": "application/x-tar"})

    refused("FILE_PATH_BYTES", lambda: upload(11))
    upload(10)


@pytest.mark.limits(EVENT_STEPS=50)
def test_the_check_of_an_event(node) -> None:
    schema = {"items": {"type": "integer"}}
    for key in ("items", "data", "event"):
        schema = {"properties": {key: schema}}
    node.submit(trigger={"event": "a:b"}, input_schema=schema)
    for count in (100, 1):
        node.call("POST", "/events", {"type": "a:b", "data": {"items": [1] * count}})
    assert len(until(lambda: node.stored("job"))) == 1
    (refusal,) = node.call("GET", "/events?types=jobd:trigger:refused")["items"]
    assert states("EVENT_STEPS", refusal["data"]["detail"])


@pytest.mark.limits(DETAIL_BYTES=46)
def test_a_long_detail_keeps_its_cause_and_its_remedy(node) -> None:
    job_id = node.submit()
    node.call("POST", f"/jobs/{job_id}/cancel", {"reason": f"cause {'é' * 20}; remedy"})
    job = node.call("GET", f"/jobs/{job_id}")
    assert (job["state"], job["detail"]) == ("cancelled", "cause éé…éééééé; remedy")


@pytest.mark.limits("POOLS", "POOL_SLOTS")
@pytest.mark.parametrize("name", ["POOLS", "POOL_SLOTS"])
def test_pools(name) -> None:
    def check(size: int) -> None:
        count, slots = (size, 1) if name == "POOLS" else (1, size)
        pool = PoolSettings(ray=RaySettings(address="http://127.0.0.1:8265"), slots=slots)
        check_pools({f"p{n}": pool for n in range(count)})

    with pytest.raises(ConfigError) as raised:
        check(getattr(limits, name) + 1)
    assert states(name, raised.value.remedy)
    check(getattr(limits, name))
