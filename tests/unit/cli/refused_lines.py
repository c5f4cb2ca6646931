"""The lines that each kind of pool refuses, with the lines that it prints instead."""

import re

TRAIN = "-- python train.py"
KUBERNETES = {
    "a workspace": (
        f"--gpu 1 --workspace . --get model/ {TRAIN}",
        f"--image IMAGE --send . --gpu 1 --get model/ {TRAIN}",
    ),
    "a project": (f"--project . --extra gpu {TRAIN}", f"--image IMAGE --send . {TRAIN}"),
    "a project and an image": (f"--project . --image x {TRAIN}", f"--send . --image x {TRAIN}"),
    "a workspace and an image": (
        f"--workspace . --image x --resumable {TRAIN}",
        f"--send . --image x --resumable {TRAIN}",
    ),
    "a project in another folder": (
        f"--project sub {TRAIN}",
        f"""--image IMAGE --set 'files=[{{"source": "sub", "target": "."}}]' {TRAIN}""",
    ),
    "a plain command": (f"--send train.py {TRAIN}", f"--image IMAGE --send train.py {TRAIN}"),
    "an unsent script": (TRAIN, f"--image IMAGE --send train.py {TRAIN}"),
    "a shell": ("'python train.py | cat'", "--image IMAGE --send train.py 'python train.py | cat'"),
    "a build": (
        "--build . --build-arg V=1 --get model/",
        "--image IMAGE --send . --get model/",
    ),
}
RAY = {
    "a workspace": (f"--workspace . --gpu 1 {TRAIN}", f"--project . --gpu 1 {TRAIN}"),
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
