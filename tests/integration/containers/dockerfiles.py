"""Twelve common shapes of Dockerfile, on local base images.

Each project's program prints its version and its prompts, and adds them to the file `history` among
its results. The version `bad` then fails. All versions have the same size, as after a small edit.
"""

from __future__ import annotations

from pathlib import Path
from textwrap import dedent
from typing import NamedTuple

PYTHON_IMAGE = "python:test"

_SHELL = """#!/bin/sh
set -e
mkdir -p RESULTS
echo "ran VERSION in $PWD as $(id -u) with $(cat prompts.txt) $MODE $*" | tee -a RESULTS/history
test VERSION != bad
"""
_PYTHON = """import os, pathlib, sys
line = f"ran VERSION in {os.getcwd()} with {pathlib.Path('prompts.txt').read_text()}"
os.makedirs("RESULTS", exist_ok=True)
with open("RESULTS/history", "a") as history:
    print(line, file=history)
print(line)
sys.exit("VERSION" == "bad")
"""
_AWK = """BEGIN {
    getline prompts <"prompts.txt"
    print "ran VERSION with", prompts
    print "ran VERSION with", prompts >>"RESULTS/history"
    exit "VERSION" == "bad"
}
"""


class Shape(NamedTuple):
    dockerfile: str
    files: dict[str, str] = {"train.sh": _SHELL}
    directory: str = "/app"
    results: str = "model"
    arguments: tuple[str, ...] = ()
    resume_warning: str = ""  # names the reason why a resume lacks the earlier results

    def write(self, folder: Path, version: str) -> None:
        common = {"Dockerfile": dedent(self.dockerfile), "prompts.txt": "built prompts"}
        for name, text in (common | self.files).items():
            file = folder / name
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(text.replace("VERSION", version).replace("RESULTS", self.results))
            file.chmod(0o755 if text.startswith("#!") else 0o644)


SHAPES = {
    "script": Shape(
        f"""
        FROM {PYTHON_IMAGE}
        WORKDIR /app
        COPY . .
        CMD ["python", "-u", "train.py"]
        """,
        {"train.py": _PYTHON},
    ),
    "module": Shape(
        f"""
        FROM {PYTHON_IMAGE}
        WORKDIR /usr/src/app
        COPY trainer trainer
        COPY prompts.txt .
        ENTRYPOINT ["python", "-m", "trainer.task"]
        """,
        {"trainer/__init__.py": "", "trainer/task.py": _PYTHON},
        directory="/usr/src/app",
    ),
    "stages": Shape(
        """
        FROM busybox:test AS builder
        COPY . /src
        RUN mkdir -p /dist/bin && cp /src/train.sh /dist/bin/train && cp /src/prompts.txt /dist
        FROM busybox:test
        COPY --from=builder /dist /app
        WORKDIR /app
        CMD ["bin/train"]
        """
    ),
    "numeric_user": Shape(
        """
        FROM busybox:test
        WORKDIR /app
        COPY . .
        RUN mkdir model && chown 10001 model
        USER 10001
        CMD ["sh", "train.sh"]
        """
    ),
    "user_with_home": Shape(
        """
        FROM busybox:test
        RUN echo user:x:1000:1000::/srv/user:/bin/sh >/etc/passwd \\
            && mkdir -p /srv/user/app && chown -R 1000:1000 /srv/user
        USER user
        WORKDIR /srv/user/app
        COPY --chown=1000:1000 . .
        CMD ["./train.sh"]
        """,
        directory="/srv/user/app",
    ),
    "entry_script": Shape(
        """
        FROM busybox:test
        COPY docker-entrypoint.sh /bin/
        WORKDIR /app
        COPY . .
        ENTRYPOINT ["docker-entrypoint.sh"]
        CMD ["sh", "train.sh"]
        """,
        {"train.sh": _SHELL, "docker-entrypoint.sh": '#!/bin/sh\nexport MODE=ready\nexec "$@"\n'},
    ),
    "arguments": Shape(
        """
        FROM busybox:test
        WORKDIR /app
        COPY . .
        ENTRYPOINT ["./train.sh"]
        CMD ["--help"]
        """,
        arguments=("--epochs", "3"),
    ),
    "shell_form": Shape(
        """
        FROM busybox:test
        ARG HOME_DIR=/app
        ENV EPOCHS=2
        WORKDIR $HOME_DIR/
        COPY . ./
        CMD echo starting && MODE=fast exec sh train.sh --epochs $EPOCHS
        """
    ),
    "volume": Shape(
        """
        FROM busybox:test
        WORKDIR /app
        COPY . .
        RUN mkdir model && echo defaults >model/settings
        VOLUME /app/model
        CMD ["sh", "train.sh"]
        """
    ),
    "results_elsewhere": Shape(
        """
        FROM busybox:test
        WORKDIR /srv/program
        COPY . .
        VOLUME /srv/ml
        CMD ["sh", "train.sh"]
        """,
        directory="/srv/program",
        results="/srv/ml/model",
        resume_warning="the next attempt won't find /srv/ml/model",
    ),
    "no_shell": Shape(
        """
        FROM busybox:test AS builder
        COPY train.awk prompts.txt /dist/
        RUN mkdir /dist/model
        FROM scratch
        COPY --from=builder /bin/busybox /usr/bin/awk
        COPY --from=builder /dist /app
        WORKDIR /app
        ENTRYPOINT ["/usr/bin/awk", "-f", "train.awk"]
        """,
        {"train.awk": _AWK},
    ),
    "no_directory": Shape(
        """
        FROM busybox:test
        COPY . .
        CMD ["sh", "./train.sh"]
        """,
        directory="/",
        resume_warning="the job starts in /, whose files aren't kept",
    ),
}
