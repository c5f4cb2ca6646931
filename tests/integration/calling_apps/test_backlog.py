"""The README's app gets tasks that wait for its GPU function. The model is a placeholder."""

import pytest

from actors import limits
from tests.bench.load import processes_of
from tests.integration.calling_apps.home import memory_mib, two_nodes
from tests.integration.node_process import until
from tests.support.seeds import chosen_seeds

_SHOP = """\
import os, jobd
app = jobd.App("shop", deployed=True)

@app.job(resources={"gpu": 1}, reuse=True, idempotent=True)
def embed(texts: list[str]) -> int:
    return os.getpid()

@app.job(reuse=%s)
def index(text: str) -> int:
    return embed.submit([text]).result()

@app.job
def mail() -> str:
    return "sent"

@app.job(resources={"gpu": 1})
def transcribe(timeout_s: float | None) -> int:
    return embed.submit([]).result(timeout_s)
"""
# Without reuse, 200 processes import the client, which takes too long for CI.
_REUSES = not chosen_seeds()


@pytest.fixture(scope="module")
def home(tmp_path_factory):
    with two_nodes(tmp_path_factory.mktemp("home"), HEALTH_UNPLACED_S=1) as home:
        home.deploy("shop", _SHOP % _REUSES)
        yield home


@pytest.mark.timeout(600)
def test_mail_passes_a_backlog_that_waits_for_the_pc(home):
    home.pc.stop()
    calls = [home.call("shop", "index", text=str(number)) for number in range(200)]
    assert home.result(home.call("shop", "mail")) == "sent"
    assert len(home.jobs("running")) == limits.WAITING_CALLS
    assert len(processes_of(home.voter)) > limits.WAITING_CALLS
    assert memory_mib(home.voter) < 600
    assert "WAITING_CALLS" in home.jobctl("job", "why", calls[-1]).text
    assert "embed" in home.jobctl("job", "why", calls[0]).text

    home.voter.kill()
    home.voter.start()
    assert home.result(home.call("shop", "mail")) == "sent"
    assert len(home.jobs("running")) == limits.WAITING_CALLS

    home.pc.start()
    workers = {home.result(call) for call in calls}
    assert len(workers) == 1


@pytest.mark.thorough
def test_a_wait_for_its_own_gpu_needs_attention_with_a_timeout_and_fails_without(home):
    def health():
        return home.voter.call("GET", "/apps/shop")["health"] or {}

    patient = home.call("shop", "transcribe", timeout_s=3600)
    until(lambda: health().get("state") == "stuck")
    assert "keep the GPU of node" in str(home.voter.call("GET", "/attention"))
    home.jobctl("job", "cancel", patient, code=0)
    until(lambda: health().get("state") != "stuck")

    failed = home.voter.ended(home.call("shop", "transcribe", timeout_s=None))
    assert "call the function directly" in failed["detail"]
