"""Actors and functions that are jobs, on a node with the driver's stand-in."""

import asyncio
import os
import re
import socket
from concurrent.futures import as_completed

import numpy as np
import pytest

import actors
from actors.errors import Forbidden, InvalidInput
from actors.user import process
from actors.user.messages import Kill
from actors.user.values.packing import pack_arguments
from jobd.client import Client
from jobd.functions.call import Call
from tests.integration.node_process import running, until
from tests.integration.python.conftest import write_wheel
from tests.integration.remote.workers import job_of, make_worker, run
from tests.support.jobctl import Jobctl
from tests.support.nvml.machine import RTX_4090, Machine
from tests.support.parts import need


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    folder = tmp_path_factory.mktemp("jobs")
    (machine := Machine(folder)).set(RTX_4090)
    with running(folder / "data", "--slots=4", environment=machine.environment) as started:
        yield started
        assert "Traceback" not in started.log()


@pytest.fixture(autouse=True)
def _chosen(node, monkeypatch):
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    yield
    process.end()


def test_an_actor_holds_its_gpu_until_it_is_killed(node):
    first = make_worker(num_gpus=1).remote(np.ones(3_000_000))
    assert first.variable.remote("CUDA_VISIBLE_DEVICES").get(timeout=60) == "0"
    assert first.add.remote(np.ones(3_000_000)).get().sum() == 6_000_000
    assert list(first.count.remote(300)) == list(range(300))
    second = make_worker(num_gpus=1).remote()
    waiting = [second.add.remote() for _ in range(5000)]
    assert actors.cancel(waiting.pop())
    blocked = first.block.remote()
    assert job_of(node, second)["state"] == "pending"
    actors.kill(first)
    assert job_of(node, first)["state"] == "cancelled"
    assert isinstance(blocked.failure(), actors.ActorDied)
    assert actors.get(waiting, timeout=60) == list(range(1, 5000))
    third = make_worker(num_gpus=1).remote(7)
    del second  # as when you run the line again at the prompt
    assert third.add.remote().get(timeout=60) == 8


def test_a_pause_of_the_gpu_never_gives_a_caller_a_new_instance_in_silence(node):
    worker = make_worker(num_gpus=1).remote()
    assert worker.add.remote().get(timeout=60) == 1
    with Client() as client:
        gpus = client.actor("/gpus")
        gpus.pause()
        try:
            until(lambda: job_of(node, worker)["state"] != "running")
        finally:
            gpus.resume()
    with pytest.raises(actors.ActorDied):
        worker.add.remote().get(timeout=60)


def test_a_crash_restarts_the_job_as_often_as_allowed_and_keeps_the_queued_calls():
    worker = make_worker(max_restarts=2).remote(10)
    refs = [worker.add.remote(5), worker.exit.remote(), worker.add.remote()]
    assert refs[2].get(timeout=60) == 11
    assert (refs[0].get(), refs[1].failure().maybe_executed) == (15, True)
    actors.kill(worker, no_restart=False)
    assert worker.add.remote().get(timeout=60) == 11
    with pytest.raises(actors.ActorDied, match="exit"):
        worker.exit.remote().get(timeout=60)


def test_a_constructor_that_raises_is_not_run_again(node):
    worker = make_worker(max_restarts=3).remote("text")
    with pytest.raises(actors.ActorDied, match="the constructor raised TypeError") as died:
        worker.add.remote().get(timeout=60)
    assert "start + 0" in died.value.reason
    assert job_of(node, worker)["attempt"] == 1


def test_jobs_and_child_processes_call_each_other():
    child = make_worker(num_cpus=0).remote()
    job = make_worker().remote(child.add.remote(2), reports=child)
    assert job.add_to.remote(child).get(timeout=60) == 104
    assert child.add_to.remote(job).get(timeout=60) == 106
    assert make_worker().remote(1).add_to.remote(job).get(timeout=60) == 107


def test_two_jobs_call_each_other():
    first, second = make_worker().remote(1), make_worker().remote(10)
    assert first.add_to.remote(second).get(timeout=60) == 11
    assert second.add_to.remote(first).get(timeout=60) == 12
    assert first.add_to.remote(second).get(timeout=60) == 23


def test_jobs_with_their_own_packages_call_and_create_other_actors(tmp_path):
    write_wheel(tmp_path, "steps", "STEP = 5")
    program = """
        import os, actors

        UV = {"UV_FIND_LINKS": os.getcwd(), "UV_OFFLINE": "1", "UV_NO_CONFIG": "1"}
        OWN = {"dependencies": ["steps"], "environment": UV}

        @actors.remote
        class Adder:
            def add(self, number, other=None):
                import steps
                return steps.STEP + (other.add.remote(number).get() if other else number)

        @actors.remote(**OWN)
        def add_thrice(other):
            by_child = Adder.remote().add.remote(0)
            return Adder.options(**OWN).remote().add.remote(by_child, other).get()

        print(add_thrice.remote(Adder.options(**OWN).remote()).get())
    """
    done = run(tmp_path, program)
    assert done.stdout == "15\n", done.stderr


def test_a_pool_is_refused():
    with pytest.raises(InvalidInput, match="can't run in a pool"):
        make_worker(placement={"pool": "k8s"}).remote()


def test_a_detached_actor_outlives_its_program_and_gets_its_last_calls(node, tmp_path):
    (tmp_path / "helpers.py").write_text("STEP = 1")
    program = """
        import actors, helpers
        print("top")

        @actors.remote(description="a job")
        class Counter:
            n = 0
            def add(self):
                self.n += helpers.STEP
                return self.n
            def say(self):
                print("said")

        own = Counter.options(name="own").remote()
        own.say.remote().get()
        kept = Counter.options(name="kept", lifetime="detached").remote()
        for _ in range(100):
            kept.add.remote()
    """
    done = run(tmp_path, program)
    assert (done.returncode, done.stdout) == (0, "top\nsaid\n"), done.stderr
    kept = actors.get_actor("kept")
    assert kept.add.remote().get(timeout=60) == 101
    with pytest.raises(ValueError, match="named 'own'"):
        actors.get_actor("own")
    with pytest.raises(actors.NotFound):
        actors.get_actor("kept", namespace="other")
    with pytest.raises(actors.Conflict, match="already the actor named 'kept'"):
        make_worker(name="kept").remote()
    assert make_worker(name="kept", get_if_exists=True).remote().add.remote().get() == 102
    actors.kill(kept)
    assert make_worker(name="kept").remote().add.remote().get(timeout=60) == 1


def test_each_caller_has_the_scopes_of_its_own_token(node, tmp_path):
    worker = make_worker(name="scoped", max_restarts=1, environment={"SEEN": "yes"}).remote()
    worker.add.remote().get(timeout=60)
    minted = node.call("POST", "/tokens", {"name": "reader", "scopes": ["read"]})
    program = """
        import actors

        worker = actors.get_actor("scoped")
        print(worker.variable.remote("SEEN").get())
        for use in (lambda: worker.add.remote().get(), lambda: actors.kill(worker),
                    lambda: actors.kill(worker, no_restart=False)):
            try:
                use()
            except actors.JobdError as error:
                print(error.code)
    """
    done = run(tmp_path, program, JOBD_URL=node.url, JOBD_TOKEN=minted["token"], JOBD_DATA="")
    assert done.stdout.split() == ["yes", *[Forbidden.code] * 3], done.stderr
    assert worker.add.remote().get() == 2


def test_a_token_that_only_reads_learns_no_private_value_through_the_tunnel(node, tmp_path):
    @actors.remote(name="private", environment={"KEY": "canary"})
    class Private:
        def __init__(self, key):
            self.key = key

        def tell(self, default="canary"):
            """The canary."""
            return self.key

        def stream(self):
            yield os.environ["KEY"]

    private = Private.remote("canary")
    assert private.tell.remote().get(timeout=60) == "canary"
    minted = node.call("POST", "/tokens", {"name": "viewer", "scopes": ["read"]})
    program = """
        import actors
        from actors.user.messages import Describe
        from actors.user.process import process

        private = actors.get_actor("private")
        print(private, dir(private), process().calls.ask(private._address, Describe()).get())
        for use in (lambda: private.tell.remote().get(), lambda: list(private.stream.remote())):
            try:
                print(use())
            except actors.JobdError as error:
                print(error.code, error, vars(error))
    """
    done = run(tmp_path, program, JOBD_URL=node.url, JOBD_TOKEN=minted["token"], JOBD_DATA="")
    assert [line.split()[0] for line in done.stdout.splitlines()[1:]] == [Forbidden.code] * 2
    assert "tell" in done.stdout and "canary" not in done.stdout + done.stderr


def test_a_link_in_the_place_of_the_socket_leads_nowhere(tmp_path):
    from jobd.tunnel.job_actors import _connected

    (tmp_path / "attempt/own").mkdir(parents=True)
    with socket.socket(socket.AF_UNIX) as engine:
        engine.bind(f"/proc/self/fd/{(folder := os.open(tmp_path, os.O_PATH))}/engine.sock")
        os.close(folder)
        engine.listen()
        (tmp_path / "attempt/own/actor.sock").symlink_to(tmp_path / "engine.sock")
        assert _connected(tmp_path / "attempt") is None
        (tmp_path / "engine.sock").replace(tmp_path / "attempt/own/actor.sock")
        _connected(tmp_path / "attempt").close()


def test_an_isolated_actor_is_reached_too(node):
    need("bubblewrap", "isolated" in node.call("GET", "/nodes")["items"][0]["executors"], "bwrap")
    assert make_worker(isolated=True).remote(1).add.remote().get(timeout=60) == 2


def test_functions_are_jobs_that_take_refs_and_handles(node):
    @actors.remote
    def square(number, counter=None):
        if counter is not None:
            counter.add.remote(number)  # it doesn't wait
        return 12 // number, np.full(100_000, number), os.getpid()

    @actors.remote
    def nested(number):
        return actors.get(square.remote(number))[0]

    counter = make_worker(num_cpus=0).remote()
    first = square.remote(counter.add.remote(3), counter).get(timeout=60)
    assert (first[0], first[1].sum(), counter.add.remote(0).get()) == (4, 300_000, 6)
    assert len({square.remote(1).get()[2] for _ in range(4)}) < 4
    assert nested.remote(2).get(timeout=60) == 6
    with pytest.raises(ZeroDivisionError, match="square failed"):
        square.remote(0).get(timeout=60)
    held = square.options(placement={"node": "absent"}).remote(1)
    assert actors.cancel(held)
    with pytest.raises(actors.Cancelled):
        held.get(timeout=60)


def test_get_wait_and_await_take_the_call_of_any_job(node):
    calls = [Call(node.submit(shell=f'echo {n} > "$JOBD_OUTPUT"')) for n in range(3)]
    done, others = actors.wait(calls, num_returns=2, timeout=60)
    assert (len(done), {*done, *others}) == (2, {*calls})
    assert actors.get(calls) == [0, 1, 2]
    assert {each.result() for each in as_completed([call.future() for call in calls])} == {0, 1, 2}

    async def awaited():
        return await make_worker(num_cpus=0).remote(1).add.remote(calls[2])

    assert asyncio.run(awaited()) == 3


def test_an_actor_that_stays_queued_says_why(node, caplog, monkeypatch):
    monkeypatch.setattr("jobd.functions.actor_cluster._QUIET_S", 0.1)
    queued = make_worker(placement={"node": "absent"}).remote().add.remote()
    assert until(lambda: "[actor_waits]" in caplog.text)
    assert "Worker hasn't started" in caplog.text and not queued.done
    advised = re.search("`jobctl (.*?)`", caplog.text)[1].split()
    assert "absent" in Jobctl(node.data)(*advised, code=0).text


def test_a_job_can_have_child_actors(node):
    child = make_worker(num_cpus=0)

    @actors.remote
    def count():
        return child.remote(1).add.remote().get()

    assert actors.get([count.remote(), count.remote()], timeout=90) == [2, 2]


def test_readers_see_no_global_and_callers_no_secret_of_an_error(node):
    with Client() as client:
        client.secrets.put("pw", b"a-long-password")
    worker = make_worker(environment={"PASSWORD": {"secret": "pw"}}).remote(np.ones(500_000))
    with pytest.raises(ConnectionError, match=r"no server for me:\*\*\*") as raised:
        worker.connect.remote().get(timeout=60)
    assert "a-long-password" not in f"{raised.value.args}{raised.value.remote_traceback}"
    minted = node.call("POST", "/tokens", {"name": "dashboard", "scopes": ["read"]})
    job_id = job_of(node, worker)["id"]
    with Client(node.url, token=minted["token"]) as reader:
        assert reader.get_job(job_id).spec == {}
        with pytest.raises(Forbidden):
            reader.job_source(job_id)


def test_an_actor_gets_no_rights_over_the_job_that_calls_it():
    @actors.remote(description="a job")
    class Peer:
        def ask(self, other):
            return other.call_back.remote(process.process().id).get()

        def call_back(self, caller):
            calls, address = process.process().calls, f"jobd://{caller}/actor/0"
            refs = [calls.call(address, "one", pack_arguments((), {}, ""), None)]
            refs.append(calls.ask(address, Kill()))
            actors.wait(refs, num_returns=2)
            return [getattr(ref.failure(), "code", None) for ref in refs]

        def one(self):
            return 1

    first = Peer.options(max_concurrency=2).remote()
    assert first.ask.remote(Peer.remote()).get(timeout=60) == [Forbidden.code] * 2
