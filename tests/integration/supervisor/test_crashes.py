"""An unexpected exception in the work for one attempt fails only that attempt, in every runner."""

from __future__ import annotations

import asyncio
import os
import sys
from pathlib import Path

from actors.backends.machine.proc import name_of
from actors.backends.spool.endpoint import connect
from actors.core.supervisor.launch import InPool, Launch, Python, Reuse, Script, Wasm
from actors.core.supervisor.pools.ray import RaySettings
from actors.core.supervisor.pools.settings import PoolSettings
from actors.core.supervisor.supervisor_protocol import Configure, Exec, encode_frame
from actors.runners.job_supervisor.process_tree import descendants_of
from tests.integration.node_process import until
from tests.integration.supervisor.daemons import need_cgroup
from tests.integration.supervisor.faulty import COMMON, check, faulty_supervisor
from tests.integration.supervisor.node import WAIT_S, attempt, is_alive, shell, spooled
from tests.integration.wasm import guests

PROCESSES = COMMON | {
    "commands.runner:Commands._plan": "run",
    "commands.runner:Commands._adopt": "run",
    "commands.process:Process.read": "run",
    "commands.process:Process.deliver": "stop",
    "commands.process:Process.leader_exited": "exit",
    "commands.runner:Commands._take_results": "exit",
}
FORKED = PROCESSES | {"forked.server:_send": "run", "forked.runner:Forked.forked": "run"}
PYTHON = "python.reusing:ReusingPythons"


def test_commands(tmp_path):
    faults = PROCESSES | {
        "commands.spawn:spawn_with": "run",
        "attempt:Attempt.passed": "run",
        "commands.process:Process.tick": "stop",
        "commands.process:Process.end_rest": "exit",
    }
    long = shell("trap '' TERM; (setsid sleep 600 &); printf 'a\nb'; sleep 600")
    short = shell("case $JOBD_ATTEMPT_KEY in *endrest*) sleep 600 & esac")
    check(tmp_path, "commands.runner:Commands", faults, short, long)


def test_the_cgroup_of_a_crashed_attempt_is_removed(tmp_path):
    async def play():
        faults = "commands.runner:Commands._adopt", "commands.process:Process.read"
        async with faulty_supervisor(tmp_path, "commands.runner:Commands", faults) as node:
            need_cgroup(node)
            for name in ("Commandsadopt", "Processread"):
                end = await node.run(shell("echo; sleep 600", memory_bytes=2**26), name)
                assert "internal error" in end.detail
                assert not [e for e, _, _ in os.walk("/sys/fs/cgroup") if spooled(name) in e]

    asyncio.run(play())


def python(function, reuse=None):
    code = "import time\ndef short(): pass\ndef long(): print(1); time.sleep(600)"
    module = Python(module="job.py", code=code, function=function, reuse=reuse)
    return Launch(argv=(), python=module, environment={"JOBD_DATA": "/nowhere"})


def test_python_jobs_of_one_fork_server(tmp_path):
    check(tmp_path, PYTHON, FORKED, python("short"), python("long"))


def test_reused_workers(tmp_path):
    faults = FORKED | {"python.worker:Worker.send": "run", "python.worker:Worker.receive": "exit"}
    check(tmp_path, PYTHON, faults, python("short", Reuse(b"a")), python("long", Reuse(b"a")))


def test_a_warm_worker_is_killed_with_its_call_and_an_error_after_a_call_keeps_the_result(tmp_path):
    async def play():
        faults = "python.worker:Worker.send", "python.idle_workers:IdleWorkers.add"
        async with faulty_supervisor(tmp_path, PYTHON, faults) as node:
            pid = await node.start(call := python("short", Reuse(b"a")))
            await node.ended()
            assert "internal error" in (await node.run(call, "Workersend")).detail
            assert not is_alive(pid)
            pid = await node.start(call, "IdleWorkersadd")
            assert (await node.ended("IdleWorkersadd")).code == 0
            until(lambda: not is_alive(pid))
            assert (await node.run(call, "next")).code == 0

    asyncio.run(play())


def test_webassembly(tmp_path):
    import wasmtime  # supervisors import this module too

    def guest(name, body):
        (tmp_path / name).write_bytes(wasmtime.wat2wasm(guests.program(body, "a")))
        wasm = Wasm(module=name, args=(), memory_bytes=2**24, is_bare=True)
        return Launch(argv=(), cwd=str(tmp_path), wasm=wasm)

    write_and_sleep = """
        (call $write (i32.const 1) {0})
        (i32.store (i32.const 80) (i32.const 1)) (i64.store (i32.const 88) (i64.const 600000000000))
        (drop (call $poll_oneoff (i32.const 64) (i32.const 128) (i32.const 1) (i32.const 8)))
    """
    faults = COMMON | {"wasm.runner:Guests._prepare": "run", "wasm.runner:Guests._complete": "exit"}
    launches = guest("short.wasm", ""), guest("long.wasm", write_and_sleep)
    check(tmp_path / "data", "wasm.runner:Guests", faults, *launches)


def test_javascript(tmp_path):
    def script(body):
        modules = {"m.js": f"async function main() {{ {body} }}"}
        return Launch(argv=(), memory_bytes=2**26, script=Script(code="m.js", modules=modules))

    def check_ended(node):  # the worker of the last fault has finished its job, and stays
        workers.append(len(descendants_of(node.welcome.pid)))

    workers = []
    faults = {"scripts.runner:Scripts._talk": "run"} | COMMON
    long = script("console.log(1); await new Promise(done => setTimeout(done, 600000))")
    check(tmp_path, "scripts.runner:Scripts", faults, script(""), long, check_ended)
    assert set(workers[:-1]) == {1}


def test_a_ray_pool(tmp_path):
    def check_ended(node):
        until(lambda: [*map(name_of, descendants_of(node.welcome.pid))].count("tail") == 1)

    faults = {
        "pools.pooled:Pooled.handover": "run",
        "pools.ray.link:Link.attach": "run",
        "pools.ray.link:Link._report": "run",
        "pools.ray.link:Link._store_output": "exit",
    }
    settings = PoolSettings(ray=RaySettings(address="http://127.0.0.1"))
    frame = Configure(cluster="cluster", pool="big", settings=settings, epoch=1)
    launches = (shell(line, pool=InPool()) for line in ("true", "echo; exec tail -f /dev/null"))
    check(tmp_path, f"{__name__}:ray_on_loopback", COMMON | faults, *launches, check_ended, [frame])


def ray_on_loopback(poller, children):
    from actors.runners.job_supervisor.pools.ray.locator import Locator
    from actors.runners.job_supervisor.pools.runner import Pools
    from tests.integration.ray_gateway.conftest import Gateway

    gateway = Gateway(Path(sys.argv[1], "gateway"))
    Locator.find = lambda _: gateway.found
    return Pools(poller, children)


def test_an_error_in_a_shell_closes_only_the_shell(tmp_path):
    async def play():
        faults = ["commands.runner:spawn_shell"]
        async with faulty_supervisor(tmp_path, "commands.runner:Commands", faults) as node:
            pid = await node.start(shell("sleep 600"), "spawnshell")
            with connect(tmp_path) as client:
                client.settimeout(WAIT_S)
                client.sendall(encode_frame(Exec(attempt("spawnshell"), ("true",))))
                assert client.recv(100) == b""
            assert (await node.run(shell("true"))).code == 0
            assert is_alive(pid)
            assert "RuntimeError" in (tmp_path / "run/jobs.err").read_text()

    asyncio.run(play())
