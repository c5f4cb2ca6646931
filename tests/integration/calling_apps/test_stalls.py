"""Waiting functions never block each other for good, on one node or two. A loop is a wait too."""

import pytest

from tests.integration.calling_apps.home import one_node, two_nodes
from tests.integration.node_process import until

pytestmark = pytest.mark.sampled

_SHOP = """\
import asyncio, os, time, jobd
app = jobd.App("shop", deployed=True)
OPENAI = {"key": "openai", "max": 2}

def pause(gate):
    while not os.path.exists(gate):
        time.sleep(0.05)

@app.job(resources={"gpu": {"memory": "4GiB"}}, reuse=True)
def embed() -> int:
    return 1

@app.job(resources={"gpu": {"memory": "10GiB"}}, reuse=True)
def transcribe(gate: str, timeout_s: float | None = None) -> int:
    pause(gate)
    time.sleep(0.3)
    return embed.submit().result(timeout_s)

@app.job(concurrency=OPENAI, reuse=True)
def ask() -> int:
    return 1

@app.job(concurrency=OPENAI, reuse=True)
def summarize(gate: str, timeout_s: float | None = None) -> int:
    pause(gate)
    time.sleep(0.3)
    return ask.submit().result(timeout_s)

@app.job(reuse=True)
def score() -> int:
    return 1

@app.job(reuse=True)
def evaluate(gate: str) -> int:
    pause(gate)
    calls = [score.submit(), score.submit()]
    while not all(call.done() for call in calls):
        time.sleep(0.2)
    return 1

@app.job(reuse=True)
async def evaluate_async(gate: str) -> int:
    pause(gate)
    call = await score.submit_async()
    while not await call.done_async():
        await asyncio.sleep(0.2)
    return 1

@app.job(resources={"gpu": 1})
def train(is_busy: bool) -> int:
    call, end_s = embed.submit(), time.monotonic() + (3 if is_busy else 60)
    while time.monotonic() < end_s and not call.done():
        sum(range(10**6)) if is_busy else time.sleep(0.2)
    return 1
"""

_HOPEFUL = """\
import jobd
app = jobd.App("hopeful", deployed=True)

@app.job(placement={"labels": {"no": "node"}})
def misplaced() -> int:
    return 1

@app.job
def wait() -> int:
    return misplaced.submit().result()
"""


@pytest.fixture(scope="module", params=[one_node, two_nodes])
def nodes(request, tmp_path_factory):
    with request.param(tmp_path_factory.mktemp("home"), HEALTH_UNPLACED_S=1) as home:
        home.deploy("shop", _SHOP)
        yield home


@pytest.fixture
def home(nodes):
    yield nodes
    nodes.cancel_all()


def start_together(home, gate, running, functions, **arguments):
    """Queue calls, and let them continue once so many are running."""
    calls = [home.call("shop", name, gate=str(gate), **arguments) for name in functions]
    until(lambda: len(home.jobs("running")) == running)
    gate.touch()
    return calls


def test_each_stall_of_waits_with_timeouts_needs_attention_once(home, tmp_path):
    for name in ("transcribe", "summarize"):
        running = len(home.jobs("running")) + 2
        start_together(home, tmp_path / name, running, [name] * 3, timeout_s=3600)

    def details():
        return [each["detail"] for each in home.voter.call("GET", "/attention")["items"]]

    until(lambda: "key openai" in str(details()) and "stuck" in home.jobctl("status").text)
    gpu, key = details()
    assert "the GPU of node" in gpu and "(held by shop-transcribe)" in gpu
    assert "the concurrency key openai" in key
    assert f"stuck: {gpu}" in home.jobctl("app", "get", "shop").text


@pytest.mark.parametrize(
    ("function", "remedy"), [("transcribe", "durable=True"), ("summarize", "use two keys")]
)
def test_only_the_newest_wait_of_a_backlog_fails(home, tmp_path, function, remedy):
    calls = start_together(home, tmp_path / "gate", 2, [function] * 5)
    jobs = list(map(home.voter.ended, calls))
    (failed,) = (job for job in jobs if job["state"] != "succeeded")
    assert failed in jobs[:2]
    assert "call the function directly" in failed["detail"] and remedy in failed["detail"]


@pytest.mark.thorough
def test_a_wait_for_a_call_that_fits_no_node_fails(home):
    home.deploy("hopeful", _HOPEFUL)
    failed = home.voter.ended(home.call("hopeful", "wait"))
    assert "can never start on any node (needs label no=node" in failed["detail"]


@pytest.mark.thorough
def test_two_shares_that_fit_on_one_card_get_no_warning(home):
    source = _SHOP.split("@app.job(concurrency")[0].replace('"shop"', '"speech"')
    (home.folder / "speech.py").write_text(source)
    assert "GPU worker" not in home.jobctl("app", "deploy", "speech", code=0).both


@pytest.mark.thorough
def test_only_one_wait_of_a_backlog_of_scripts_fails(home):
    key = {"concurrency": {"key": "mail", "max": 2}}
    code = """
    export async function run({ input: child }) {
      await new Promise((resolve) => setTimeout(resolve, 300));
      await jobd.jobs.wait(await jobd.jobs.submit(child));
    }
    """
    child = {"name": "child", "type": "command", "cmd": "true"} | key
    spec = {"name": "parent", "type": "js", "code": code, "input": child} | key
    jobs = home.voter.call("POST", "/jobs/batch", {"jobs": [spec] * 5})["items"]
    assert [home.voter.ended(job["id"])["state"] for job in jobs].count("succeeded") >= 4


@pytest.mark.parametrize("function", ["evaluate", "evaluate_async"])
def test_loops_that_ask_for_their_calls_lend_all_slots(home, tmp_path, function):
    calls = start_together(home, tmp_path / "gate", 3, [function] * 4)
    assert list(map(home.result, calls)) == [1] * 4


@pytest.mark.thorough
def test_a_loop_that_keeps_the_room_of_its_call_fails_unless_it_does_other_work(home):
    assert home.result(home.call("shop", "train", is_busy=True)) == 1
    failed = home.voter.ended(home.call("shop", "train", is_busy=False))
    assert "call the function directly" in failed["detail"]
