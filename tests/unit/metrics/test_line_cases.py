"""What one line of a log says about a job's numbers, its progress and its epoch."""

from actors.core.metrics.recognize import Completion, guessed, reported
from tests.unit.tables import cases

BAR = " 50%|#| 5/10 [00:01<01:02, 1it/s]"


def numbers(reading):
    return {each.name: each.number for each in reading.values}


@cases({
    "numbers": ('::report {"loss": 1}', ({"loss": 1}, None, None)),
    "progress is also the step": ('::report {"done": 2, "total": 4}', ({}, Completion(2, 4), 2)),
    "a total of 0 is unknown": ('::report {"done": 0, "total": 0}', ({}, Completion(0, None), 0)),
    "its own step": ('::report {"done": 2, "step": 9}', ({}, Completion(2, None), 9)),
    "after a bar's open line": (BAR + '::report {"loss": 1}', ({"loss": 1}, None, None)),
    "a quoted report": ('echo ::report {"loss": 1}', None),
    "no report": ('{"loss": 1}', None),
    "no JSON": ("::report loss=1", None),
    "no object": ("::report [1]", None),
    "a text": ('::report {"a": 1, "loss": "low"}', None),
    "an empty name": ('::report {"": 1}', None),
    "a name with a line break": ('::report {"a\\nb": 1}', None),
    "a negative count": ('::report {"done": -1}', None),
    "an endless count": ('::report {"done": 1, "total": Infinity}', None),
})  # fmt: skip
def test_a_report(line, expected):
    found = reported(line.encode())
    assert (found and (numbers(found), found.progress, found.step)) == expected


@cases({
    "other programs print pairs too": ("port=80 workers=4", False, {}),
    "a type of tensors is no F1 score": ("type  f16:  211 tensors", False, {}),
    "beside a loss they count": ("loss=0.5 lr=0.1", False, {"loss": 0.5, "lr": 0.1}),
    "and in a bar": (BAR[:-1] + ", files=3, v_num=7]", False, {"files": 3}),
    "a held-out name in a training": ("val_wiggle=0.5", True, {"val_wiggle": 0.5}),
    "but not elsewhere": ("val_wiggle=0.5", False, {}),
    "settings in a training": ("port=80", True, {}),
    "a score needs no sign": ("loss 0.3 took 2.5", False, {"loss": 0.3}),
    "but a fraction": ("loss 3", False, {}),
    "a list is no score": ("a,b,loss 0.1 0.2 0.3", False, {}),
    "a comma makes no list": ("done,loss 0.1", False, {"loss": 0.1}),
    "a threshold among settings": ("iou=0.7, epochs=100", False, {}),
    "a score of that name": ("iou=0.7", False, {"iou": 0.7}),
    "in a step": ("step=3, iou=0.7, epochs=9", False, {"iou": 0.7, "epochs": 9}),
    "a true loss of 0": ("loss=0 grad_norm=1", False, {"loss": 0, "grad_norm": 1}),
})  # fmt: skip
def test_which_printed_numbers_count(line, is_training, expected):
    assert numbers(guessed(line.encode(), is_training=is_training)) == expected


@cases({
    "a bar": ("load:" + BAR, Completion(5, 10, 62, "load")),
    "scaled counts": (" 50%|#| 1.5k/3k [00:01<?, 1it/s]", Completion(1500, 3000)),
    "a bar without a total": ("7it [00:01, 1it/s]", Completion(7, None)),
    "a finished Keras bar": ("10/10 ━━━━ 9s 1ms/step", Completion(10, 10, 0)),
    "Lightning's bar": ("Epoch 1 ━━╸ 5/10 0:00:01 • 0:00:02", Completion(5, 10, 2, "Epoch 1")),
    "another program's Rich bar": ("Files ━━╸ 5/10 0:00:01 • 0:00:02", None),
    "steps with a loss": ("step 2/50 loss=1", Completion(2, 50)),
    "the steps of a build": ("Step 2/50 : RUN make", None),
    "a step without a total": ("step 2 loss=1", None),
    "a total of 0": ("step 2/0 loss=1", None),
    "the steps of a validation": ("val step 2/50 loss=1", None),
})  # fmt: skip
def test_which_progress_a_line_has(line, progress):
    assert guessed(line.encode()).progress == progress


@cases({
    "a heading": ("Epoch 3/8", ("Epoch 3/8", False, False)),
    "an opener": ("Starting epoch 3", ("Epoch 3", False, False)),
    "a remark": ("resumed from epoch 3", None),
    "a setting": ("epoch: 20", None),
    "a capital makes a heading": ("Epoch: 20", ("Epoch 20", False, False)),
    "so does a total": ("epoch: 3/8", ("Epoch 3/8", False, False)),
    "so does a plain space": ("epoch 3", ("Epoch 3", False, False)),
    "results end an epoch": ("epoch: 3, loss=1", ("Epoch 3", True, True)),
    "a step doesn't": ("Epoch 3, loss=1, step=5", ("Epoch 3", True, False)),
    "nor does a batch": ("Epoch 3 batch 5", ("Epoch 3", True, False)),
    "a bar's label": ("Epoch 3:" + BAR, ("Epoch 3", False, False)),
    "a bar's round": ("[3/8]" + BAR, ("3/8", False, False)),
})  # fmt: skip
def test_which_epoch_a_line_names(line, expected):
    epoch = guessed(line.encode()).epoch
    assert (epoch and (epoch.label, epoch.has_results, epoch.is_over)) == expected
