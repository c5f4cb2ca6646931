"""The lines that each kind of pool refuses, with the lines that it prints instead."""

import re

TRAIN = "-- python train.py"
KUBERNETES = {
    "a build": ("--build . --build-arg V=1 --send .", "--image IMAGE --send ."),
    "a port": (f"--image x --send . -p 80 {TRAIN}", f"--image x --send . {TRAIN}"),
    "a volume": (f"--send . -v cache:cache {TRAIN}", f"--send . {TRAIN}"),
    "a resumable /": (
        f"--image x --send . --resumable -w / {TRAIN}",
        f"--image x --send . --resumable {TRAIN}",
    ),
    "a dataset": (f"--send . --dataset words --isolated {TRAIN}", f"--send . {TRAIN}"),
}
RAY = {
    "a build": (f"--build . --get model/ {TRAIN}", f"--project . --get model/ {TRAIN}"),
    "a build without a command": ("--build .", "--project . -- COMMAND"),
    "an image": (f"--image x --send . {TRAIN}", f"--project . {TRAIN}"),
    "an image and a project": (f"--image x --project . {TRAIN}", f"--project . {TRAIN}"),
    "an image without a project": (
        f"--image x --send sub {TRAIN}",
        f"--send train.py --send sub {TRAIN}",
    ),
    "a port": (f"--image x --send . -p 80 {TRAIN}", f"--project . {TRAIN}"),
    "Docker's usual line": (f"-v .:/app -w /app --image x {TRAIN}", f"--project . {TRAIN}"),
}


def printed_line(refused):
    assert refused.code == 78, refused.err
    (line,) = re.findall(r"jobctl (run [^`]*)`", " ".join(refused.err.split()))
    return line
