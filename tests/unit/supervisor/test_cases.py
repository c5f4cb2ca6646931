"""The edges of the job supervisor's frames, of its stop plan, and of the settings of pools."""

import struct

from actors.core.supervisor import attempt_registry as effects
from actors.core.supervisor import shell_frames
from actors.core.supervisor.attempt_registry import AttemptRegistry
from actors.core.supervisor.launch import Launch
from actors.core.supervisor.pools.kubernetes import KubernetesSettings
from actors.core.supervisor.pools.ray import RaySettings
from actors.core.supervisor.shell_frames import PAYLOAD_BYTES, STDIN, STDOUT, TAKEN, shell_frame
from actors.core.supervisor.stop_plan import ProcessRow, StopRequest, stop_plan
from actors.core.supervisor.supervisor_protocol import (
    VERSION,
    Ack,
    Answer,
    Call,
    ExitRecord,
    Hello,
    ListHeld,
    Start,
)
from actors.errors import InvalidInput
from actors.limits import SHELL_WINDOW_BYTES
from tests.unit.tables import Fails, cases, outcome

START, HELLO, ANSWER = (
    Start("a", 1, Launch(argv=("true",))),
    Hello(VERSION, "n", 2, answers=True),
    Answer("a", 1, True, b""),
)


def spawns(registry):
    return registry.spawned("a", 7, 0, 0)


def calls(registry):
    return registry.called(Call("a", 1, 1, "kv_get", b""))


def ends(registry):
    return registry.ended("a", ExitRecord(reason="exit", code=0))


def waits(registry):
    return registry.waits("a", "for a node")


@cases(
    {
        "a frame without a hello": ([(2, START)], "Refused Close"),
        "an older process": ([(2, Hello(VERSION, "n", 1))], "Refused Close"),
        "a newer process": ([(2, Hello(VERSION, "n", 3))], "Refused Close Welcome"),
        "a second hello": ([HELLO], "Welcome"),
        "a repeated start spawns nothing": ([START, START], ""),
        "and reports the process": ([START, spawns, START], "Started"),
        "or the exit": ([START, spawns, ends, START], "Exited"),
        "an attempt of an earlier instance is continued": (
            [lambda registry: registry.adopt("a", 1, None), START],
            "Continue",
        ),
        "an attempt is kept until it has exited": ([START, spawns, Ack("a")], ""),
        "an attempt exits once": ([START, spawns, ends, ends], ""),
        "a call is answered": ([START, spawns, calls, ANSWER], "Settle"),
        "only once": ([START, spawns, calls, ANSWER, ANSWER], ""),
        "and not after the exit": ([START, spawns, calls, ends, ANSWER], ""),
        "an open call is listed": ([START, spawns, calls, ListHeld()], "Listing Call"),
        "a wait is told once": ([START, waits, waits], ""),
        "and not after the exit either": ([START, ends, waits], ""),
    }
)
def test_the_effects_of_the_last_step(steps, expected):
    registry = AttemptRegistry(instance="s", boot_id="b", cgroup="none", pid=1)
    for step in (HELLO, *steps):
        peer, frame = step if type(step) is tuple else (1, step)
        done = frame(registry) if callable(frame) else registry.receive(peer, frame, 0)
    names = [type(each.frame if isinstance(each, effects.Send) else each).__name__ for each in done]
    assert " ".join(names) == expected


LARGEST = bytes(PAYLOAD_BYTES)


@cases(
    {
        "the end of the input": (shell_frame(STDIN), [(STDIN, b"")]),
        "one and a half frames": (
            shell_frame(STDOUT, b"ab") + shell_frame(STDOUT, b"cd")[:-1],
            [(STDOUT, b"ab")],
        ),
        "the largest": (shell_frame(STDOUT, LARGEST), [(STDOUT, LARGEST)]),
        "a larger one": (struct.pack(">BI", STDOUT, PAYLOAD_BYTES + 1), Fails(InvalidInput)),
        "a count": (shell_frame(TAKEN, b"1234"), [(TAKEN, b"1234")]),
        "a count of another size": (shell_frame(TAKEN, b"123"), Fails(InvalidInput)),
    }
)
def test_the_frames_of_a_shell(data, expected):
    assert outcome(shell_frames.ShellReader().feed, data) == expected


@cases(
    {
        "less than a quarter of the window": (SHELL_WINDOW_BYTES // 4 - 1, 0),
        "a quarter": (SHELL_WINDOW_BYTES // 4, SHELL_WINDOW_BYTES // 4),
        "more than the window": (SHELL_WINDOW_BYTES + 1, SHELL_WINDOW_BYTES),
    }
)
def test_how_much_data_is_reported_as_taken(count, reported):
    receipts = shell_frames.Receipts()
    receipts.add(count)
    assert receipts.frame() == (shell_frame(TAKEN, reported.to_bytes(4)) if reported else b"")


INT, TERM, EVERY = 1 << 1, 1 << 14, 2**31 - 1
COMMAND = StopRequest(15, 60, first=2)
CONTAINER, CTRL_C = COMMAND._replace(is_container=True), COMMAND._replace(is_ctrl_c=True)
TRAPPED = CONTAINER._replace(has_trap=True)
SAVES, SHELL, PYTHON = {"caught": TERM}, {"name": "sh", "is_shell": True}, {"caught": INT}


def tree(*rows):
    """Number processes from 2. Each is the child of the one before, unless it names its parent."""
    return [
        ProcessRow(pid, pid - 1, "python", group=2)._replace(**row)
        for pid, row in enumerate(rows, 2)
    ]


@cases(
    {
        "a shell waits for its program": (COMMAND, tree(SHELL, SAVES), [60, 0]),
        "so does a launcher": (COMMAND, tree({"name": "uv"}, SAVES), [60, 0]),
        "a shell with a trap on EXIT waits half as long": (
            COMMAND,
            tree(SHELL | {"caught": EVERY}, SAVES),
            [30, 0],
        ),
        "one with a trap on TERM is a handler": (COMMAND, tree(SHELL | SAVES, SAVES), [0, 0.5]),
        "so is a program that catches everything": (
            COMMAND,
            tree({"caught": EVERY}, SAVES),
            [0, 0.5],
        ),
        "a wrapper is no handler above its program": (
            COMMAND,
            tree(SAVES, SHELL | {"caught": EVERY}, SAVES),
            [0, 30, 0.5],
        ),
        "INT is forwarded sooner": (COMMAND._replace(number=2), tree(PYTHON, PYTHON), [0, 0.1]),
        "only a container's first process must last": (CONTAINER, tree({}, {}, SAVES), [60, 30, 0]),
        "a pipe of filters waits": (
            COMMAND,
            tree(SHELL, SAVES, {"parent": 2, "writers": (3,)}, {"parent": 2, "writers": (4,)}),
            [60, 0, 60, 60],
        ),
        "with their children": (
            COMMAND,
            tree(SHELL, SAVES, {"parent": 2, "writers": (3,)}, {}),
            [60, 0, 60, 60],
        ),
        "a reader that saves is no filter": (
            COMMAND,
            tree(SHELL, SAVES, SAVES | {"parent": 2, "writers": (3,)}),
            [60, 0, 0],
        ),
        "a container's shell line gets it at once": (TRAPPED, tree(SHELL | SAVES, {}), [0, 0]),
        "also in a Pod": (CONTAINER._replace(is_pod=True), tree(SHELL | SAVES, {}), [0, 0]),
        "an image's own shell may overlook its child": (
            CONTAINER,
            tree(SHELL | SAVES, {}),
            [0, 30],
        ),
        "a program keeps its children": (TRAPPED, tree(SAVES, {}), [0, 60]),
        "a worker of PyTorch that saves": (
            COMMAND,
            tree(SAVES, SAVES | {"is_torch_worker": True}),
            [0, 0.5],
        ),
        "the fork server of data loaders": (
            COMMAND,
            tree(SAVES, {"is_torch_worker": True}, {"name": "pt_data_worker"}),
            [0, 60, 60],
        ),
        "Ctrl-C reaches a program's children soon": (CTRL_C, tree(PYTHON, PYTHON), [0, 0.1]),
        "a program that has started one that saves": (CTRL_C, tree(PYTHON, SAVES), [30, 0]),
    }
)
def test_when_each_process_gets_the_signal(stop, table, seconds):
    turns = stop_plan(table, stop).turns
    found = [next(turn.at_s for turn in turns if row.pid in turn.pids) for row in table]
    assert all(0 <= at_s - least <= 0.15 for at_s, least in zip(found, seconds, strict=True)), found


@cases(
    {
        "a URL": ("https://head:8265", "", [], ("head", 7810)),
        "another gateway": ("http://head", "other:9", [], ("other", 9)),
        "another scheme": ("ray://head", "", ["address"], ("head", 7810)),
        "no host": ("http://", "", ["address"], ("", 7810)),
        "port 0": ("http://head:0", "", ["address"], ("head", 7810)),
        "no port": ("http://head:x", "", ["address"], ("head", 7810)),
        "a user": ("http://me@head", "", ["address"], ("head", 7810)),
        "a control character": ("http://head/\1", "", ["address"], ("head", 7810)),
        "a gateway with a path": ("http://head", "head:9/a", ["gateway"], ("head", 9)),
        "a gateway with a query": ("http://head", "head:9?a", ["gateway"], ("head", 9)),
    }
)
def test_the_settings_of_ray(address, gateway, problems, reached):
    settings = RaySettings(address=address, gateway=gateway)
    assert ([key for key, _ in settings.problems()], settings.gateway_address) == (
        problems,
        reached,
    )


def pod(**spec):
    return {"pod_template": {"spec": spec}}


@cases(
    {
        "inside the cluster": ({"in_cluster": True, "kubeconfig": "", "namespace": "jobd"}, None),
        "and a file": ({"in_cluster": True}, "in_cluster"),
        "and a context": ({"in_cluster": True, "kubeconfig": "", "context": "c"}, "in_cluster"),
        "one relative path": ({"kubeconfig": "/a:b"}, "kubeconfig"),
        "no namespace": ({"namespace": "A_b"}, "namespace"),
        "a container's settings": (pod(containers=[{"name": "job"}]), None),
        "an unknown part": ({"pod_template": {"status": {}}}, "pod_template.status"),
        "a part that is no mapping": ({"pod_template": {"spec": []}}, "pod_template.spec"),
        "a field that JobD sets": (pod(nodeName="a"), "pod_template.spec.nodeName"),
        "containers that are no list": (pod(containers={}), "pod_template.spec.containers"),
        "a container that is no mapping": (pod(containers=["job"]), "pod_template.spec.containers"),
        "one without a name": (pod(containers=[{}]), "pod_template.spec.containers"),
        "a further container": (pod(containers=[{"name": "db"}]), "pod_template.spec.containers"),
    }
)
def test_the_settings_of_kubernetes(settings, problem):
    found = KubernetesSettings(**{"kubeconfig": "~/.kube/config"} | settings).problems()
    assert [key for key, _ in found] == ([problem] if problem else [])
