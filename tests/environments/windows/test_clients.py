"""jobctl, the client library, the REPL and user actors on Windows, against a node on Linux."""

import json
import os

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


def test_an_actor_on_windows_is_called_from_the_repl(laptop):
    program = """
        import subprocess, sys
        import actors
        from jobd.client import Client

        @actors.remote
        class Doubler:
            def double(self, number):
                return 2 * number

        Client().connect_actors()
        Doubler.options(name="doubler").remote()
        call = b"print(get(get_actor('doubler').double.remote(21)), bool(await aclient.status()))"
        subprocess.run([sys.executable, "-m", "jobd", "repl"], input=call, check=True)
    """
    assert laptop.run("python", "-", stdin=program).split() == ["42", "True"]
