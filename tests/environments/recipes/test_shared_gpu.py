"""The fine-tuning recipe loses no step when it has to give up its GPU again and again.

The Trainer and llama.cpp are real, and run on the CPU. The driver and systemctl are stand-ins.
"""

from __future__ import annotations

import json
import os
import time
from datetime import datetime
from pathlib import Path

import pytest

from tests.environments.reach.llama import llama_command
from tests.environments.recipes.training import set_up_recipe, training_python
from tests.integration.gpu.conftest import machine  # noqa: F401
from tests.integration.node_process import TERMINAL, NodeProcess, running, until
from tests.integration.servers.servers import Server
from tests.support.jobctl import Laptop
from tests.support.nvml.machine import GIB, RTX_4090, Machine

TEXT = "".join(f"{n} squared is {n * n}.\n" for n in range(800))
STEPS = 285  # three epochs of 95% of the lines, in batches of eight
TINY_TRAINING = Path(__file__).with_name("tiny_training.py")


class Training:
    """The recipe's job, which is sent from `folder` and reports its progress there."""

    def __init__(self, node: NodeProcess, folder: Path) -> None:
        self.node, self.folder = node, folder
        spec = set_up_recipe(folder, TEXT) | {"resources": {"gpu": 1}}
        spec["environment"]["HF_HUB_OFFLINE"] = "1"
        spec["shell"] = f"""
            set +e
            {training_python()} {TINY_TRAINING} {folder} &
            trap 'touch {folder}/signalled; wait; touch {folder}/exited' TERM
            wait $!
        """
        (folder / "train.yaml").write_text(json.dumps(spec))
        (folder / "steps").touch()
        (folder / "slow").touch()
        self.id = self.jobctl("job", "create", "-f", "train.yaml", code=0).text.strip()

    @property
    def jobctl(self) -> Laptop:
        return Laptop(self.node, self.folder)  # a restart changes the node's port

    @property
    def steps(self) -> int:
        return (self.folder / "steps").stat().st_size

    @property
    def state(self) -> str:
        return self.node.job(self.id)["state"]

    @property
    def attempts(self) -> list[dict]:
        return self.node.call("GET", f"/jobs/{self.id}/attempts")["items"]

    @property
    def log(self) -> str:
        return "\n".join(line["text"] for line in self.node.logs(self.id))

    def time_of(self, name: str) -> float:
        return (self.folder / name).stat().st_mtime

    def advance(self) -> None:
        goal = self.steps + 15
        until(lambda: self.steps >= goal or self.state in TERMINAL, 300)
        assert self.state == "running", self.log

    def final_weights(self) -> bytes:
        (self.folder / "slow").unlink()
        until(lambda: self.state in TERMINAL, 300)
        assert (self.state, self.steps) == ("succeeded", STEPS), self.log
        self.jobctl("job", "download", "train", code=0)
        return (self.folder / "model" / "model.safetensors").read_bytes()


def ask(server: Server, training: Training) -> None:
    question = [{"role": "user", "content": "What is the capital of France?"}]
    body = json.dumps({"messages": question, "temperature": 0, "max_tokens": 10})
    asked = time.time()
    assert b"Paris" in server.request("POST", "/v1/chat/completions", body).body
    assert "made room" in training.attempts[0]["detail"]
    before = training.time_of("signalled") - asked
    after = training.time_of("serving") - training.time_of("exited")
    print(f"added: {before:.2f} s before the signal, {after:.2f} s after the exit")  # noqa: T201
    assert after >= 0, "the server started while the training had the GPU"
    assert before + after < 2


def play(pc: Machine, training: Training) -> None:
    game = {"process": f"{os.getpid()} {9 * GIB}", "loads": "yes", "load": f"{os.getpid()} 60"}
    pc.set(RTX_4090 | game | {"used": 9 * GIB, "busy": 60})
    until(lambda: training.state == "pending")
    pc.set(RTX_4090)


def hold(training: Training) -> None:
    training.jobctl("job", "hold", "train", code=0)
    until(lambda: training.state == "pending")
    training.jobctl("job", "release", "train", code=0)


def time_out(training: Training) -> None:
    ran_s = time.time() - datetime.fromisoformat(training.attempts[-1]["started_at"]).timestamp()
    training.jobctl("job", "update", "train", "--timeout", f"{ran_s + 5:.0f}s", code=0)
    assert training.node.ended(training.id)["reason"] == "timeout"
    training.id = training.jobctl("job", "retry", "train", "--resume", code=0).text.strip()
    training.jobctl("job", "update", "train", "--timeout", "20h", code=0)


def reboot(training: Training) -> None:
    assert training.node.stop() == 0
    training.node.end()
    training.node.start()
    assert training.attempts[0]["detail"] == "its machine is shutting down"


@pytest.mark.timeout(1800)
def test_an_interrupted_training_ends_with_the_same_weights(machine, tmp_path):  # noqa: F811
    machine.set(RTX_4090)
    (tmp_path / "systemctl").write_text("#!/bin/sh\necho stopping")
    (tmp_path / "systemctl").chmod(0o755)
    environment = machine.environment | {
        "JOBD_CFG_EXECUTION__GPU__FOREIGN": "evict",
        "JOBD_CFG_EXECUTION__GPU__FOREIGN_AFTER": "1s",
        "PATH": f"{tmp_path}:{os.environ['PATH']}",
    }
    with running(tmp_path / "data", environment=environment) as node:
        server = Server(node, "llm").define(
            shell=f"touch {tmp_path}/interrupted/serving; {llama_command()}",
            serve={"ready": "/health", "yield_after": "1s"},
            resources={"gpu": {"memory": "8GiB"}},
            priority=95,
            preempt=True,
        )
        expected = Training(node, tmp_path / "undisturbed").final_weights()

        training = Training(node, tmp_path / "interrupted")
        training.advance()
        ask(server, training)
        training.advance()
        play(machine, training)
        for interrupt in (hold, time_out, reboot):
            training.advance()
            interrupt(training)
        assert training.steps < STEPS
        assert training.final_weights() == expected
