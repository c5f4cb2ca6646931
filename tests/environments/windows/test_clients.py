"""jobctl, the client library, the REPL and user actors on Windows, against a node on Linux."""

import json
import os
import textwrap

import pytest

from tests.environments.windows.laptop import Laptop
from tests.integration.access.conftest import invite_of, public_node
from tests.support.parts import need

GREETING = "grüße, 世界"  # not in the legacy code page of Windows


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    need("wine", "JOBD_WINDOWS_PYTHON" in os.environ, "run `scripts/test windows`")
    node = public_node(tmp_path_factory.mktemp("node") / "data")
    try:
        yield node.start()
    finally:
        node.end()


@pytest.fixture(scope="module")
def profile(tmp_path_factory, node):
    """The profile of a user who has logged in with an invite that PowerShell saved as UTF-16."""
    laptop = Laptop(tmp_path_factory.mktemp("project"), tmp_path_factory.mktemp("profile"))
    (laptop.folder / "invite.txt").write_bytes(f"{invite_of(node)}\r\n".encode("utf-16"))
    laptop.run("jobctl", "login", "invite.txt")
    return laptop.profile


@pytest.fixture
def laptop(tmp_path, profile):
    return Laptop(tmp_path, profile)


def test_jobd_start_asks_for_linux(laptop):
    said = laptop.run("jobd", "start", status=78)
    assert "`jobd start` needs Linux or WSL 2, and this machine runs Windows" in said
    assert not list(laptop.folder.iterdir())


def test_jobctl_loads_all_of_its_commands(laptop):
    assert "schedule" in laptop.run("jobctl", "--help")


def test_jobctl_runs_a_job_and_passes_on_its_output_and_exit_code(laptop):
    assert laptop.run("jobctl", "run", "--", "echo", GREETING) == f"{GREETING}\n"
    laptop.run("jobctl", "run", "--", "sh", "-c", "exit 3", status=3)
    assert "RUNNING" in laptop.run("jobctl", "top").upper()


def test_the_arguments_of_a_job_are_not_expanded_on_the_laptop(laptop):
    (laptop.folder / "local.csv").touch()
    words = ["*.csv", "$JOBD_URL", "%JOBD_URL%", "~"]
    ignore = "--set=ignore=[unexpanded_variable]"
    assert laptop.run("jobctl", "run", ignore, "--", "echo", *words).split() == words


def test_ctrl_c_cancels_the_job(laptop):
    program = """
        import signal, threading, time
        from jobd.cli.__main__ import main
        from jobd.client import Client

        def press_when_it_runs():
            while not list(Client().list_jobs(name="interrupted", state="running")):
                time.sleep(0.1)
            while signal.getsignal(signal.SIGINT) is signal.default_int_handler:
                time.sleep(0.1)
            signal.raise_signal(signal.SIGINT)

        threading.Thread(target=press_when_it_runs).start()
        main(["run", "--name", "interrupted", "--", "sleep", "600"])
    """
    assert "cancelling job" in laptop.run("python", "-", stdin=program, status=130)


def test_jobctl_reads_files_that_were_written_on_windows(laptop, node):
    spec = "name: greet\r\ntype: js\r\nmodule: greet.js\r\n"
    (laptop.folder / "job.yaml").write_bytes(spec.encode("utf-8-sig"))
    (laptop.folder / "greet.js").write_bytes(f'export const run = () => "{GREETING}";\r\n'.encode())
    created = json.loads(laptop.run("jobctl", "job", "create", "-f", "job.yaml", "-o", "json"))
    node.ended(created["id"])
    assert json.loads(laptop.run("jobctl", "job", "output", created["id"])) == GREETING


def test_the_login_is_saved_in_the_profile_of_the_user(laptop):
    assert "https://" in (laptop.profile / ".config" / "jobd" / "config.toml").read_text()


def test_files_go_to_the_job_and_its_results_come_back(laptop):
    weights = b"\r\n\x1a\n" * 600_000  # several chunks of bytes that text mode would change
    files = {
        "train.sh": b"#!/bin/sh\nmkdir -p model; cp data/* model; ls -A",
        f"data/{GREETING}.bin": weights,
        ".gitignore": b"*.log\r\n",
        "old.log": b"",
    }
    (laptop.folder / "data").mkdir()
    for name, content in files.items():
        (laptop.folder / name).write_bytes(content)
    for sent in ([".\\"], [".\\train.sh", "--send", "data"]):  # the second run replaces the result
        arguments = ["--send", *sent, "--get", "model/", "--", "./train.sh"]
        listed = laptop.run("jobctl", "run", *arguments).split()
        assert "data" in listed
        assert "old.log" not in listed
        assert (laptop.folder / "model" / f"{GREETING}.bin").read_bytes() == weights


def test_the_client_library_works_with_and_without_asyncio(laptop):
    program = """
        import asyncio
        from jobd.client import AsyncClient, Client

        with Client() as client:
            job = client.submit({"name": "greet", "type": "command", "shell": "echo hello"})
            print(client.wait(job).state, b"".join(line.data for line in client.logs(job)))

        async def main():
            async with AsyncClient() as client:
                spec = {"name": "nothing", "type": "command", "cmd": "true"}
                jobs = [await client.submit(spec) for _ in range(5)]
                print({job.state for job in await asyncio.gather(*map(client.wait, jobs))})

        asyncio.run(main())
    """
    printed = laptop.run("python", "-", stdin=program)
    assert printed.splitlines() == [r"succeeded b'hello\n'", "{'succeeded'}"]


ACTORS = """
import asyncio, os, subprocess, sys, time, _winapi
import actors
from jobd.client import Client

@actors.remote
class Counter:
    total = 0
    def add(self, amount=1):
        self.total += amount
        return self.total
    def add_to(self, other):
        return other.add.remote(self.total).get()
    def say(self, text):
        print(text)
    def pid(self):
        return os.getpid()
    def start_helper(self):
        command = [sys.executable, "-c", "import time; time.sleep(100)"]
        return subprocess.Popen(command, stdout=-1, stderr=-1).pid
    def exit(self):
        os._exit(3)
    def block(self):
        time.sleep(100)

@actors.remote
class Gate:
    def __init__(self):
        self.opened = asyncio.Event()
    async def wait(self):
        return await self.opened.wait()
    async def open(self):
        self.opened.set()
    async def pid(self):
        return os.getpid()

def error_of(ref):
    actors.wait([ref])
    return type(ref.failure()).__name__

def watched(pid):
    return _winapi.OpenProcess(_winapi.SYNCHRONIZE, False, int(pid))

def has_ended(process, within_ms=10_000):
    return _winapi.WaitForSingleObject(process, within_ms) == _winapi.WAIT_OBJECT_0
"""


def run_with_actors(laptop, program):
    """Return the words that a program prints. It is a file, because its classes need a source."""
    (laptop.folder / "main.py").write_text(ACTORS + textwrap.dedent(program))
    return laptop.run("python", "main.py").split()


def test_an_actor_on_windows_is_called_from_the_repl(laptop):
    program = """
        Client().connect_actors()
        Counter.options(name="counter").remote().add.remote(21).get()
        call = b"print(get(get_actor('counter').add.remote(21)), bool(await aclient.status()))"
        subprocess.run([sys.executable, "-m", "jobd", "repl"], input=call, check=True)
    """
    assert run_with_actors(laptop, program) == ["42", "True"]


def test_child_actors_are_called_restarted_and_killed(laptop):
    program = """
        counter = Counter.options(max_restarts=1).remote()
        gate, other = Gate.remote(), Gate.remote()
        assert actors.get([counter.add.remote() for _ in range(2000)]) == [*range(1, 2001)]
        counter.say.remote("said").get()
        waiting = gate.wait.remote()
        gate.open.remote()
        assert waiting.get() is True
        assert gate.pid.remote().get() == other.pid.remote().get() != os.getpid()

        crash, queued = counter.exit.remote(), counter.add.remote()
        print(queued.get(), error_of(crash))

        host = watched(counter.pid.remote().get())
        helper = watched(counter.start_helper.remote().get())
        blocked = counter.block.remote()
        actors.kill(counter)
        actors.kill(gate)
        print(has_ended(host, within_ms=0), has_ended(helper))
        print(error_of(blocked), error_of(gate.pid.remote()))
        other.open.remote().get()
    """
    said = run_with_actors(laptop, program)
    assert said == ["said", "1", "ActorUnavailable", "True", "True", "ActorDied", "ActorDied"]


@pytest.mark.parametrize("ending", ["owner.stdin.close()", "owner.kill()"])
def test_child_actors_end_with_their_owner(laptop, ending):
    program = f"""
        if sys.argv[1:]:
            counter, gate = Counter.remote(), Gate.remote()
            pids = [counter.pid.remote(), counter.start_helper.remote(), gate.pid.remote()]
            counter.block.remote()
            print(*actors.get(pids), flush=True)
            sys.exit(sys.stdin.read() or None)
        owner = subprocess.Popen([sys.executable, __file__, "owner"], stdin=-1, stdout=-1)
        children = [watched(pid) for pid in owner.stdout.readline().split()]
        {ending}
        print(*map(has_ended, [watched(owner.pid), *children]))
    """
    assert run_with_actors(laptop, program) == ["True"] * 4


def test_an_actor_and_a_function_are_jobs_on_the_linux_node(laptop, node):
    (laptop.folder / "steps.py").write_bytes(b"STEP = 2\r\n")
    program = """
        import steps

        @actors.remote(num_cpus=1)
        class Far:
            def step(self, counter, data):
                print("said")
                return sys.platform, counter.add.remote(steps.STEP).get(), data

        @actors.remote
        def platform():
            return sys.platform

        far, data = Far.options(name="far").remote(), os.urandom(3_000_000)
        result = far.step.remote(Counter.remote(), data).get()
        assert result == ("linux", 2, data), result[:2]
        assert platform.remote().get() == "linux"
    """
    assert run_with_actors(laptop, program) == ["said"]
    (job,) = node.call("GET", "/jobs?name=far")["items"]
    assert node.ended(job["id"])["state"] == "cancelled"
