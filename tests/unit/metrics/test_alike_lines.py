"""Lines that differ only in their digits are recognized once, with the same results."""

import re
from random import Random

from hypothesis import strategies as st

from actors.core.metrics import alike_lines
from actors.core.metrics.recognize import guessed
from tests.support.properties import given
from tests.unit.metrics.findings import summarized, values

PARTS = [  # each 9 stands for any digit
    *(
        "loss=9.99",
        "loss 9",
        "val loss: 9e-99",
        "f9 9.9",
        "top9_acc=9",
        "lr 9.9",
        "iou=9.9",
        "9:99",
    ),
    *("step 9", "step=99", "step 9.9", "step=-9", "iter 9/9", "step 9 of 9", "step 9/? [9:99]"),
    *("Epoch 9/9", "epoch=9", "'epoch': 9.9", "epochs=9.9", "(val)", "9it [9:99]", "grad_norm=NaN"),
    *("loss=9", "é", "\x1b[99m", '"GET /9 HTTP/9', "val_dice=9", "step=9" + "0" * 308),
]


@given(seed=st.integers())
def test_the_reading_is_that_of_the_whole_line(seed):
    random = Random(seed)
    for _ in range(10):
        pattern = random.choice([" ", ", "]).join(random.choices(PARTS, k=random.randint(1, 4)))
        for _ in range(3):
            line = re.sub("9", lambda _: random.choice("0127"), pattern).encode()
            expected = guessed(line, is_training=True)
            assert repr(alike_lines.guessed_in_training(line)) == repr(expected)  # NaN != NaN


def test_a_burst_is_searched_once_for_each_shape_and_epoch(monkeypatch):
    searched = []

    def noted(line, **how):
        searched.append(line)
        return guessed(line, **how)

    monkeypatch.setattr(alike_lines, "guessed", noted)
    alike_lines._model.cache_clear()
    lines = (f"0:{n} Epoch {n // 50}/2 step {n}/100 loss={n}.5\n" for n in range(10, 100))
    assert values(summarized("".join(lines))) == {"loss": [n + 0.5 for n in range(10, 100)]}
    assert len(searched) == 2
