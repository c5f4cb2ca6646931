"""A function that fails in the way that its argument names."""

from __future__ import annotations

import jobd


class Declined(Exception):
    pass


@jobd.job(retry={"max_attempts": 2, "delay": "1ms", "no_retry_exit": [65]})
def fail(how: str) -> None:
    raise {
        "reset": ConnectionResetError("peer"),
        "declined": Declined("card"),
        "fatal": jobd.Fatal("no order"),
        "retry": jobd.Retry(),
        "later": jobd.Retry(after="2h"),
        "soon": jobd.Retry(after=0.3),
        "exit": SystemExit(65),
        "group": ExceptionGroup("both", [KeyError(), ConnectionResetError()]),
    }[how]


CASES = [  # with the number of attempts, the reason and the error's type
    ("reset", ConnectionError, 2, "exit", "ConnectionResetError"),
    ("group", ConnectionError, 2, "exit", "ExceptionGroup"),
    ("retry", ConnectionError, 2, "exit", "jobd.Retry"),
    ("declined", ConnectionError, 1, "fatal", f"{__name__}.Declined"),
    ("declined", (KeyError, Declined), 2, "exit", f"{__name__}.Declined"),
    ("fatal", None, 1, "fatal", "jobd.Fatal"),
    ("exit", None, 1, "exit", "SystemExit"),
]
