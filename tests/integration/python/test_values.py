"""Large and binary values on a node with one slot, where every wait suspends a durable function."""

from __future__ import annotations

import base64
import math
import os

import numpy as np
import pandas as pd
import pytest

import jobd
from jobd.client import Client
from tests.integration.node_process import running, until
from tests.integration.python import values as v

DATA = os.urandom(1_500_000)


@pytest.fixture(scope="module")
def data(tmp_path_factory):
    return tmp_path_factory.mktemp("values") / "data"


@pytest.fixture(scope="module", autouse=True)
def client(data):
    with running(data, "--slots=1"), pytest.MonkeyPatch.context() as patch:
        patch.setenv("JOBD_DATA", str(data))
        with Client() as made:
            yield made


def test_arrays_and_frames_travel_as_standard_files(client, data):
    array = np.random.default_rng(0).random(10_000)
    frame = pd.DataFrame({"a": array})
    got = (call := v.same.submit({"array": array, "frames": [frame]})).result(60)
    assert (got["array"] == array).all()
    assert got["frames"][0].equals(frame)
    assert {"npy", "parquet"} <= {each.path.rpartition(".")[2] for each in client.list_files(call)}
    until(lambda: not list(data.glob(f"work/{call.id}*")))


def test_the_schemas_of_annotations_let_them_pass(client, tmp_path):
    assert v.chart.options(cwd=str(tmp_path)).submit(DATA).result(60) == DATA[::-1]
    assert not list(tmp_path.iterdir())
    assert client.output(client.wait(v.chart.submit(b"\xff"))) == "/w==", "as in 0.3.0"
    assert math.isnan(v.score.submit(math.nan).result(60)["loss"])
    assert len(v.score.submit(1, 2_000_000).result(60)["text"]) == 2_000_000
    with pytest.raises(TypeError, match="size"):
        v.score.submit(1, math.nan)


def test_a_large_result_never_bypasses_an_explicit_schema():
    with pytest.raises(jobd.JobFailed, match="SCHEMA_OUTPUT_BYTES"):
        v.score.options(output_schema={"type": "integer"}).submit(1, 2_000_000).result(60)


def test_annotated_bytes_without_a_schema_keep_the_form_that_any_language_reads(client):
    call = v.chart.options(output_schema=None).submit(DATA)
    assert call.result(60) == base64.b64decode(client.output(call)) == DATA[::-1]


def test_a_retry_gets_the_file_as_it_was_sent_and_all_logs_are_shown(client, tmp_path, capsys):
    (path := tmp_path / ".env").write_text("a" * 20_000)
    call = v.shout.options(artifacts=["."]).submit(jobd.File(path))
    assert call.result(60, logs=True).path.read_text() == "A" * 20_000
    out, err = capsys.readouterr()
    assert (out, err[:6]) == ("second\n", "first\n")
    assert not any(".env" in each.path for each in client.list_files(call))


def test_a_map_sends_each_group_its_files():
    items = [DATA[: 10_000 * (n % 7)] for n in range(20)] + [math.inf, "x" * 2_000_000]
    assert list(v.same.map(items)) == items


def test_a_durable_function_replays_them():
    first = [DATA[::-1][:2], math.inf]
    assert v.relay.submit(DATA).result(60) == [first, 2_000_000, DATA]


def test_a_schedule_keeps_its_arguments(client):
    client.submit(v.chart.options(name="often", trigger={"every": "1s"}).spec(DATA))
    job, *_ = until(lambda: list(client.list_jobs(name="often")))
    client.schedules.delete("often")
    assert jobd.Call(job.id).result(60) == DATA[::-1]


def test_calls_share_a_worker_but_no_files():
    first, second = (v.surroundings.submit(DATA[n:]).result(60) for n in range(2))
    assert second == [first[0], [], DATA[1:]]


@pytest.mark.sampled
@pytest.mark.parametrize("value", [DATA, "é" * 1000], ids=["bytes", "text"])
def test_a_large_result_is_cached(client, value, caplog):
    times = 1 if value is DATA else 1000
    result = v.stamped.submit(value, times).result(60)
    again = v.stamped.submit(times=times, value=value)
    assert (again.result(60, logs=True), caplog.text) == (result, "")
    assert value is DATA or client.output(again) == result, "other readers get the JSON"
    assert v.stamped.submit(value[1:], times).result(60)[1] == value[1:] * times


def test_a_map_shares_the_cache_with_single_calls_and_caches_no_failure(client):
    single = v.stamped.submit(1, times=1).result(60)
    one, failure, large = v.stamped.map([1, None, DATA[5:]], return_exceptions=True)
    assert (one, failure.index) == (single, 1)
    *results, again = v.stamped.map([DATA[5:], 1, None], return_exceptions=True)
    assert (results, client.get_job(again.job_id).reason) == ([large, one], "exit")


def test_a_small_file_comes_back_within_the_output(client, tmp_path):
    (path := tmp_path / "quiet.txt").write_text("a")
    assert (call := v.shout.submit(jobd.File(path))).result(60).path.read_text() == "A"
    assert not list(client.results(call))
