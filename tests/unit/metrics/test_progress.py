"""A percentage is that of the whole job. A bar that covers less shows only its label."""

import pytest
from msgspec.structs import asdict

from jobd.cli.jobs.job_metrics import progress_text
from tests.unit.metrics.findings import summarized


def bar(label, done, total=10):
    return (
        f"\r{label}{label and ':'} {100 * done // total}%|#| {done}/{total} [00:01<00:02, 1it/s]\n"
    )


def whole(label, total=10):
    return bar(label, 0, total) + bar(label, total, total)


def shown(*pieces):
    now = summarized(*pieces).progress
    return progress_text({"progress": now and asdict(now)})


@pytest.mark.parametrize(
    ("log", "expected"),
    [
        (whole("Epoch 6/8") + bar("Epoch 7/8", 1), "Epoch 7/8 76%"),
        (whole("Epoch [1/4]") + bar("", 0) + bar("Epoch [2/4]", 5), "Epoch 2/4 37%"),
        (bar("[2/4] 3 GB", 5), "2/4 37%"),
        ("== Epoch 2 of 4 ==\n" + bar("", 5), "Epoch 2/4 37%"),
        (whole("Train epoch 1/4") + bar("Val epoch 1/4", 1, 3), "Epoch 1/4 25%"),
        ("Epoch 1/4\n" + whole("") + bar("", 1), "Epoch 1/4 25%"),
        (whole("") + "Epoch 1/4 loss=1\n" + bar("", 0) + bar("", 9), "Epoch 1/4 25%"),
        (whole("") * 2 + "Epoch 2/2 loss=1\n", "Epoch 2/2 100%"),
        ("max_epochs=4\n" + whole("Epoch 0") + bar("Epoch 1", 5), "Epoch 1 37%"),
        ("warmup_epochs=4\n" + bar("Epoch 1", 5), "Epoch 1"),
        (whole("Epoch 0") + bar("Epoch 1", 5), "Epoch 1"),
        (bar("Epoch 0", 4) + "Epoch 1: loss=1\n" + bar("Epoch 0", 5), "Epoch 0"),
        (whole("fit") + whole("check", 3) + bar("fit", 0) + bar("fit", 9), "fit"),
        (whole("") + bar("", 0) + bar("", 9), ""),
        (whole("load") + "loss=1\n", ""),
        (whole("load") + "loss=1\nEpoch 2/4, step 5, loss=1\n", "Epoch 2/4 25%"),
        ("epochs=4\nepoch: 3, iter: 2,000\n" + bar("check", 9), "Epoch 3 50%"),
    ],
    ids=range(17),
)
def test_a_bar_for_each_epoch(log, expected):
    assert shown(log) == expected


@pytest.mark.parametrize(
    "before",
    [
        whole("load"),
        whole("", 3),
        bar("", 7),  # another process is ahead
        "Resuming from epoch 2\n",
        "Loaded the weights (epoch 2, loss=1)\n",
        "epoch: 20\n",
        bar("04/21 09:30", 5),
        bar("", 0) + "Epoch 1/4 loss=1\n",
        "Epoch 1/4\n" + bar("", 2) + "Epoch 2/4\n",
        bar("Epoch 1/4", 2) + bar("Epoch 2/4", 3),
    ],
    ids=range(10),
)
def test_a_bar_for_the_whole_job_keeps_its_percentage(before):
    assert shown(before + bar("", 6)) == "60%, 2s left"


@pytest.mark.parametrize(
    ("pieces", "expected"),
    [
        (["Epoch 3/10 loss=0.4\n"], "Epoch 3/10 30%"),
        (["Epoch 1/4 loss=1\n", "Epoch 2/4 loss=1\n"], "Epoch 2/4 50%, 2s left"),
        (["Epoch  3/ 10\n"], "Epoch 3/10 20%"),
        (["Epoch 3 loss=0.4\n"], "Epoch 3"),
        (["step 200/5000 loss 2.0\n"], "4%"),
        (["iter 1/4 loss 2.0\n", "iter 2/4 loss 2.0\nval iter 9/10 loss 1.0\n"], "50%, 2s left"),
        (["Epoch [2/4], Step [5/10], loss: 0.4\n"], "Epoch 2/4 37%"),
        ([bar("", 6), "step 1/100 loss 2.0\n"], "60%, 2s left"),
        ([whole("load"), "ready\n", "step 200/5000 loss 2.0\n"], "4%"),
        (["Step 3/10 : RUN make\nEpoch 7 has begun\n"], ""),
    ],
    ids=range(10),
)
def test_printed_epochs_and_steps_need_no_bar(pieces, expected):
    assert shown(*pieces) == expected


@pytest.mark.parametrize(
    ("log", "expected"),
    [
        (whole("Loading weights") + "\x1b[0m\n\n", "Loading weights 100%"),
        (whole("Loading weights") + "generating\n", ""),
        (whole("load") * 2 + "generating\n", ""),
        (bar("load", 5) + "generating\n", "load 50%, 2s left"),
        (whole("load") + "generating\n" + bar("fit", 5), "fit 50%, 2s left"),
        (whole("Epoch 1/4") + "saving\n", "Epoch 1/4 25%"),
    ],
    ids=range(6),
)
def test_a_finished_bar_is_dropped_once_other_output_follows(log, expected):
    assert shown(log) == expected


def test_the_time_left_is_that_of_all_epochs():
    assert shown(bar("Epoch 1/8", 0), bar("Epoch 1/8", 5)) == "Epoch 1/8 6%, 15s left"


@pytest.mark.parametrize(
    ("pieces", "expected"),
    [
        pytest.param([bar("Epoch 6/5", 5)], "Epoch 6/5", id="chainer 3969, over 100%"),
        pytest.param([bar("Epoch 0/4", 5)], "Epoch 0/4", id="FARM 381, from zero"),
        pytest.param(
            ["epochs: 5\n" + whole("Epoch 0/5") + whole("Epoch 4/5")],
            "Epoch 4/5 100%",
            id="kraken 637, ends one short",
        ),
        pytest.param(
            [bar("Epoch 9/10", 0), bar("Epoch 9/10", 5)],
            "Epoch 9/10 85%, 3s left",
            id="keras-tqdm 15, resumed",
        ),
        pytest.param(
            [bar("Epoch 2/2", 0), bar("Epoch 2/2", 12)],
            "Epoch 2/2 100%",
            id="mmcv 175, negative time left",
        ),
        pytest.param(
            [bar("Epoch 0", 9) + bar("Validation", 1, 4)],
            "Epoch 0",
            id="Lightning 14094, interleaved bars",
        ),
    ],
)
def test_progress_that_other_tools_got_wrong(pieces, expected):
    assert shown(*pieces) == expected
