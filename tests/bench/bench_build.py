"""From an edit to a container's first output: scripts/bench build [--files N] [--rounds N].

`jobctl run --build .` is compared with `docker build` and `docker run` on the node's machine. Both
use BuildKit and the same engine, whose cache has the step that stands for installing packages. They
take turns. Run it as root. The parts of JobD's time come from the job's log.

In the published run, JobD's excess over Docker's time was 0.55 in `jobctl` (mostly its imports),
0.05 in scheduling, 0.15 in the build and 0.1 in the container's start.
"""

from __future__ import annotations

import argparse
import subprocess
import sys
import tempfile
from datetime import datetime
from functools import partial
from pathlib import Path

from tests.bench.bench_edit import Peer, Project, take_turns
from tests.bench.report import Report
from tests.integration.containers.engines import docker_with_buildkit, running_engine
from tests.integration.containers.local_images import import_image
from tests.integration.node_process import NodeProcess, running

DOCKERFILE = """
FROM python:test
WORKDIR /app
COPY requirements.txt .
RUN python -c "open('six.py', 'w')"
COPY . .
CMD ["python", "train.py"]
"""


def _parts(node: NodeProcess, place: Path) -> dict[str, float]:
    job = node.call("GET", "/jobs?limit=1")["items"][0]
    records = node.logs(job["id"])

    def time_of(words: str) -> float:
        record = next(record for record in records if words in record["text"])
        return datetime.fromisoformat(record["time"]).timestamp()

    accepted = datetime.fromisoformat(job["submitted_at"]).timestamp()
    building, first_step, built = map(time_of, ("building localhost", "#1 ", "built localhost"))
    printed = datetime.fromisoformat(records[-1]["time"]).timestamp()
    docker_began, docker_built = ((place / name).stat().st_mtime for name in ("began", "built"))
    return {
        "JobD: from the acceptance until the build": building - accepted,
        "JobD: the build": built - building,
        "JobD: the build, until its first step": first_step - building,
        "JobD: from the build until the log has the line": printed - built,
        "Docker: the build": docker_built - docker_began,
    }


def main() -> None:
    """Measure and report."""
    parser = argparse.ArgumentParser(prog="scripts/bench build", description=__doc__)
    parser.add_argument("--files", type=int, default=100)
    parser.add_argument("--rounds", type=int, default=9)
    asked = parser.parse_args()
    with (
        tempfile.TemporaryDirectory() as name,
        running_engine("docker") as engine,
        running(Path(name, "data"), environment=engine.environment) as node,
    ):
        place = Path(name)
        subprocess.run([sys.executable, "-m", "venv", "--without-pip", place / "venv"], check=True)
        import_image(engine, "python:test", python=place / "venv/bin/python")
        report, project = Report("build", place), Project(place, asked.files, node)
        (project.folder / "Dockerfile").write_text(DOCKERFILE)
        project.is_idle = lambda: not engine.containers()
        docker = f"DOCKER_BUILDKIT=1 {docker_with_buildkit()} --host {engine.host}"
        line = f": >../began; {docker} build -t mine . >&2 && : >../built && {docker} run --rm mine"
        peer = Peer("Docker", line, 1.3, partial(_parts, node, place))
        take_turns(report, node, project, ["--build", "."], peer, asked.rounds)
        report.keep()


if __name__ == "__main__":
    main()
