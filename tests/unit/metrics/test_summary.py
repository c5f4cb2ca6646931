"""Progress and numbers are found in the logs of trainings, and in no other logs."""

import random

import msgspec
import pytest

import jobd
from actors import limits
from actors.backends.logs.job_log_summaries import LogSummaries
from actors.backends.logs.job_logs import JobLogs
from actors.core.gpu.meter import GpuMeter
from actors.core.metrics.recognize import Completion
from actors.core.metrics.series import Point
from actors.core.metrics.summary import AttemptMetrics, LogSummary, ReadMetrics
from actors.core.supervisor.log_record import PARTIAL, STDERR, STDOUT, LogRecord
from actors.model.metric import Metric
from actors.runners.job_supervisor.log_chunks import LogChunks
from tests.unit.metrics.captured import CAPTURED
from tests.unit.metrics.findings import summarized, values


@pytest.mark.slow
@pytest.mark.parametrize(
    ("program", "progress", "name", "curve", "series"),
    [
        ("tqdm 4.70", Completion(2, 2, 0, "epochs"), "loss", [1, 0.5, 0.333, 0.25, 0.2, 0.167], 2),
        ("Transformers 5.27", Completion(8, 8, 0), "loss", [2.958, 3.613, 1.508, 2.602], 12),
        ("Lightning 2.6", Completion(0, None, None, "Epoch 1"), "val_loss", [1.29, 0.484], 2),
        ("Lightning 2.6 with Rich", Completion(1, 1, 0, "Epoch 1/1"), "val_loss", [0.689], 2),
        (
            "Lightning 2.6 with Rich and FORCE_COLOR",
            Completion(2, 2, 0, "Epoch 1/1"),
            "val_loss",
            [0.027, 0.109],
            2,
        ),
        ("Keras 3.16", Completion(2, 2, 0, "Epoch 2/2"), "val_loss", [13.5328, 12.8152], 4),
    ],
)
def test_real_output_however_it_is_cut(program, progress, name, curve, series):
    data = "".join(CAPTURED[program].values()).encode()
    for size in (1, 7, 100, len(data)):
        found = summarized(*(data[i : i + size] for i in range(0, len(data), size)))
        assert (found.progress, values(found)[name], len(found.curves)) == (progress, curve, series)


@pytest.mark.parametrize(
    "text",
    [
        *("".join(CAPTURED[name].values()) for name in ("pip", "pytest", "http.server")),
        "level=info msg=access status=200 duration=0.003 account=17",
        "3 packets transmitted, 3 received, 0% packet loss, time 2003ms",
        "saved ckpt/loss=0.31.pt, loss: information follows",
    ],
    ids=["pip", "pytest", "http.server", "logfmt", "ping", "words"],
)
def test_nothing_is_found_in_other_logs(text):
    assert summarized(text) == AttemptMetrics()


def test_a_threshold_among_the_settings_is_no_result():
    found = summarized("batch=4, epochs=4, iou=0.7\niou=0.3\nepochs=4 accuracy=0.9\n")
    assert "batch" not in values(found)
    assert (values(found)["iou"], values(found)["accuracy"]) == ([0.3], [0.9])


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("{'loss': 0.5, 'learning_rate': 5e-05}", {"loss": [0.5], "learning_rate": [5e-5]}),
        ("step 10: train loss 4.2, val loss 4.3", {"train_loss": [4.2], "val_loss": [4.3]}),
        ("val loss 10.52\nval loss  9.10\nval loss  =   5.20", {"val_loss": [10.52, 9.1, 5.2]}),
        ("loss=0.05\nval_dice=0.61\nval_time=3", {"loss": [0.05], "val_dice": [0.61]}),
        ("test_size=0.2\nloss=1", {"loss": [1]}),
        ("the val loss is 0.5, and the queue is 3.5.", {"val_loss": [0.5]}),
        ("09:00:01 INFO Epoch: 1/5 Loss: nan\r\n", {"Loss": ["NaN"]}),
        ("{'loss': '0', 'grad_norm': 'nan'}", {"loss": ["NaN"], "grad_norm": ["NaN"]}),
        ("{'loss': '2', 'grad_norm': 'nan'}", {"loss": [2], "grad_norm": ["NaN"]}),  # fp16
        ("{'loss': '0', 'grad_norm': '0'}", {"loss": [0], "grad_norm": [0]}),
        ("loss=tensor(0.25, grad_fn=<Mean>) acc=91.5%", {"loss": [0.25], "acc": [91.5]}),
    ],
)
def test_printed_numbers(line, expected):
    assert values(summarized(line)) == expected


@pytest.mark.parametrize(
    ("log", "step", "epoch"),
    [
        ("step  200/ 5000 loss 2.0", 200, None),
        ("step    7 | loss 2.0", 7, None),
        ("Epoch 3/10 loss=0.4", None, 3),
        ("Epoch 3/10\nloss=0.4", None, 3),
        ("Epoch 3/10 acc=0.9\nloss=0.4", None, None),
        ("Epoch [2/5], Step [100/600], loss: 0.4", 100, 2),
        ("{'loss': '2.958', 'epoch': '0.25'}", None, 0.25),
    ],
)
def test_a_point_has_its_printed_step_and_epoch(log, step, epoch):
    (point,) = summarized(log).curves["loss"]
    assert (point.step, point.epoch) == (step, epoch)


def test_a_point_that_an_earlier_release_stored_has_no_epoch():
    assert msgspec.convert([0, 1, 2, 3], Point) == Point(0, 1, 2, 3, None)


def test_a_training_after_failed_tests_is_recognized():
    lines = CAPTURED["pytest"]["stdout"].splitlines(keepends=True)
    assert values(summarized(*lines, "loss = 2\n")) == {"loss": [2]}


def test_the_outer_bar_is_shown_as_soon_as_it_is_drawn():
    outer = "\r 25%|██▌  | 1.50k/6.00k [20:41<1:02:03,  1.21it/s]"
    for inner in ("", "\n\r 50%|██ | 1/2 [00:01<00:01,  1.00it/s]\x1b[A"):
        assert summarized(outer, inner, is_finished=False).progress == Completion(1500, 6000, 3723)


def test_a_report_ends_the_guessing_and_gives_the_pace_of_this_attempt(capsys):
    jobd.report(done=50, total=100, score=1)
    jobd.report(done=60, score=float("nan"))
    first, second = capsys.readouterr().out.splitlines(keepends=True)
    found = summarized("loss=1\n", first, "\r 1%| | 1/99 [00:01<01:38, loss=2]", second)
    assert (found.progress, values(found)) == (Completion(60, 100, 8), {"score": [1, "NaN"]})
    with pytest.raises(TypeError, match="phase is 'warmup'"):
        jobd.report(phase="warmup")


@pytest.mark.parametrize(
    "text",
    ["{", "[1]", '{"a": "b"}', '{"done": NaN}', '{"a": true}', r'{"\ud800": 1}', "[" * 3000],
    ids=lambda text: text[:20],
)
def test_a_malformed_report_is_an_ordinary_line(text):
    assert values(summarized(f"::report {text}\nloss=1\n")) == {"loss": [1]}


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_thinning_keeps_the_extremes_and_covers_the_whole_curve(seed):
    rng = random.Random(seed)
    losses = [rng.gauss(0, 1) for _ in range(3000)]
    lines = [f"loss={each}\n" for each in losses]
    lines.insert(rng.randrange(3000), "loss=nan\n")
    found = summarized(*lines)
    assert found.metrics == (Metric("loss", losses[-1], min(losses), max(losses)),)
    assert "NaN" in values(found)["loss"]
    assert len(found.curves["loss"]) <= limits.METRIC_POINTS
    assert {point.number // 100 for point in found.curves["loss"]} == set(range(31))


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_mutated_output_gives_findings_that_survive_json(seed):
    rng = random.Random(seed)
    lines = "".join(text for each in CAPTURED.values() for text in each.values()).splitlines()
    lines += ['::report {"done": 1, "total": 2, "step": 3, "a": 4}'] * 50
    junk = [b"", b"9" * 400, b"e999", b"e-320", b"\xff", b"\x1b[", b":", b".", b"-", "²٣".encode()]
    for _ in range(300):
        pieces = [bytearray(line.encode() + b"\n") for line in rng.sample(lines, 4)]
        for piece in pieces:
            at = rng.randrange(len(piece))
            piece[at : at + rng.randrange(2)] = rng.choice(junk)
        found = summarized(*map(bytes, pieces))
        assert msgspec.json.decode(msgspec.json.encode(found), type=AttemptMetrics) == found


@pytest.mark.limits(METRIC_SERIES=2, METRIC_NAME_BYTES=8, METRIC_LINE_BYTES=30)
@pytest.mark.parametrize("line", ["loss=1 a=1 b=1", "very_long_loss=1", "acc=1" + " " * 30])
def test_a_limit_is_reported_and_later_values_are_still_found(line):
    found = summarized(line, "\nloss=2 a=2\n")
    assert found.is_truncated
    assert {each.name: each.last for each in found.metrics} == {"loss": 2, "a": 2}


@pytest.mark.slow
@pytest.mark.limits(METRIC_BACKLOG_CHUNKS=2)
def test_a_large_backlog_is_sampled_and_a_damaged_summary_is_derived_again(tmp_path):
    logs, asked = JobLogs(tmp_path), ReadMetrics("attempt/j/00000/0001", with_curves=True)
    directory = logs.spool_directory(asked.attempt)
    directory.mkdir(parents=True)
    chunks = LogChunks(str(directory), limits.LOG_ATTEMPT_BYTES)
    for n in range(4):
        chunks.append(STDOUT, b"loss=%d\n%0*d\n" % (n, limits.LOG_CHUNK_BYTES, 0), 0, 0)
    chunks.close()
    logs.archive(asked.attempt, 0)
    for _ in range(2):
        found = LogSummaries(logs, meter=GpuMeter).read(asked)
        assert (values(found), found.is_truncated) == ({"loss": [0, 3]}, True)
        next(tmp_path.rglob("summary")).write_bytes(b"\x83")
    logs.close()


@pytest.mark.parametrize(
    ("bar", "progress"),
    [
        (" 25% 1/4 [00:03<00:09,  3.00s/it]", Completion(1, 4, 9)),
        ("rows: 41it [02:03,  3.00s/it]", Completion(41, None, None, "rows")),
        ("Epoch 0: |    | 41/? [00:04<00:00,  9.50it/s]", Completion(0, None, None, "Epoch 0")),
        (" 3/90 [=>......] - ETA: 1:05 - loss: 0.3", Completion(3, 90, 65)),
    ],
    ids=["ncols=0", "generator", "Lightning's stream", "Keras 2"],
)
def test_other_forms_of_bars(bar, progress):
    found = summarized(f"\r{bar}", is_finished="ETA" in bar)
    assert found.progress == progress
    assert found.curves.keys() <= {"loss"}
    assert values(summarized(bar, '::report {"score": 1}\n')) == {"score": [1]}


def test_saving_a_checkpoint_does_not_look_like_the_end():
    outer = "\r 33%|███▎      | 16/48 [01:28<02:22,  4.44s/it]"
    inner = "\rWriting model shards: 100%|██████████| 1/1 [00:02<00:00,  2.31s/it]"
    assert summarized(outer, f"\n{inner}\x1b[A", f"{inner}\n").progress == Completion(16, 48, 142)


def test_a_partly_masked_number_is_left_out():
    assert values(summarized("loss=1 acc=0.*** f1=0.5***\n")) == {"loss": [1]}


def test_the_recent_records_lack_the_redraws_between_the_lines_of_another_stream():
    summary = LogSummary()
    for step in range(3):
        summary.feed(LogRecord(summary.next_seq, 0, STDERR, PARTIAL, b"\r%d%%" % step))
        summary.feed(LogRecord(summary.next_seq, 0, STDOUT, 0, b"line\n"))
    assert [each.data for each in summary.recent] == [b"line\n", b"line\n", b"\r2%", b"line\n"]
