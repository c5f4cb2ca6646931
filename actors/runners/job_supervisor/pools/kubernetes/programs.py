"""Turn a command or a Python job into a container job, so that its Pod works like any other.

A job that needs an environment gets one more init container, which runs `worker/in_pod.py`. So its
timeouts start after the installation, and an eviction until then doesn't count as an attempt.
"""

from __future__ import annotations

import gzip
import json
import posixpath
from functools import cache
from importlib.resources import files
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from actors.backends.spool.spool import PASSABLE
from actors.core.python.failures import REASONS
from actors.core.python.tags import FILE
from actors.core.python.variables import RESULT_FILES, RESULTS
from actors.core.supervisor.launch import Container, Launch, Work
from actors.core.supervisor.pools.kubernetes import KubernetesSettings
from actors.folders.state_archive import CHECKPOINT
from actors.folders.uv_program import find_uv
from actors.limits import PYTHON_INSTALL_S
from actors.runners.fork_server.failure import take_failure
from actors.runners.job_supervisor.pools.kubernetes.default_image import UV_IMAGE, default_image
from actors.runners.job_supervisor.pools.kubernetes.directory import WORK
from actors.runners.job_supervisor.pools.port import End, Handover
from actors.runners.job_supervisor.pools.upload import packed, program_of

_IN_POD: Final = "actors.runners.ray_gateway.worker.in_pod"
_RUNNER: Final = "jobd/.runner"
# The image and the pool's template can set these too. GKE mounts NVIDIA's driver in that folder.
_DEFAULTS: Final = """\
export UV_CACHE_DIR="${UV_CACHE_DIR:-/jobd/cache/uv}" HF_HOME="${HF_HOME:-/jobd/cache/huggingface}"
[ ! -d /usr/local/nvidia/lib64 ] || export PATH="$PATH:/usr/local/nvidia/bin" \
LD_LIBRARY_PATH="${LD_LIBRARY_PATH:+$LD_LIBRARY_PATH:}/usr/local/nvidia/lib64"
"""
INSTALLATION: Final = f"""{_DEFAULTS}\
export UV_HTTP_CONNECT_TIMEOUT="${{UV_HTTP_CONNECT_TIMEOUT:-5}}"  # uv tries four times
export JOBD_CACHE=/{_RUNNER}/cache UV_PYTHON_INSTALL_DIR=/{_RUNNER}/cache/environments/interpreters
if ! command -v uv >/dev/null && gzip -d /{_RUNNER}/uv.gz && chmod +x /{_RUNNER}/uv; then
    /{_RUNNER}/uv --version >/dev/null && PATH=$PATH:/{_RUNNER}
fi
fits() {{ python=$1; "$1" -c 'import sys; sys.exit(sys.version_info < (3, 10))' 2>/dev/null; }}
fits python3 || fits python || {{
    timeout {PYTHON_INSTALL_S} uv venv --no-project --no-config --python '>=3.10' $JOBD_CACHE/python
    fits $JOBD_CACHE/python/bin/python
}} || {{
    echo "the pool's image has no Python 3.10 or later, and uv can't download one; set the" \
        "pool's \\`image\\` to an image that has Python" >/dev/termination-log
    exit 1
}}
"$python" -I -m zipfile -e /{_RUNNER}/code.zip /{_RUNNER}/code &&
exec "$python" -u -c 'import runpy, sys; sys.path[:1] = sys.argv[1:]
runpy.run_module("{_IN_POD}", run_name="__main__")' \
/{_RUNNER}/code /{_RUNNER}/code/tools
"""


def needs_installation(launch: Launch) -> bool:
    """Return whether a job needs more than the programs of its image."""
    return launch.python is not None or launch.packages is not None


def as_container(handover: Handover, settings: KubernetesSettings) -> Handover:
    """Return a handover whose launch has a container, unless that launch is empty."""
    launch = handover.launch
    if launch.container is not None or launch.pool is None:
        return handover
    wanted = launch.python or launch.packages
    image = settings.image or default_image(launch.environment, wanted.versions if wanted else "")
    script = f"{_DEFAULTS}umask {launch.umask:03o}\n"
    if wanted:
        script += f". /{_RUNNER}/start\n"
    script += 'exec "$@" <"${JOBD_INPUT:-/dev/null}"' if launch.stdin_input else 'exec "$@"'
    container = Container(
        image=image,
        entrypoint=("sh", "-c", script, "sh", *(() if wanted else launch.argv)),
        has_pull=False,
        name=launch.environment.get("CLOUD_RUN_JOB", ""),
    )
    variables = dict(launch.environment)
    if launch.checkpoint:
        variables["JOBD_CHECKPOINT"] = f"/jobd/{CHECKPOINT}"
    if launch.pool.results:
        variables[RESULTS] = posixpath.join(launch.cwd or WORK, RESULT_FILES)
    launch = replace(launch, container=container, environment=variables, cwd=launch.cwd or WORK)
    return handover._replace(launch=launch)


def runner_files(launch: Launch) -> dict[str, bytes]:
    """Return the files for the installation, by their paths in the Pod. It blocks."""
    if not needs_installation(launch):
        return {}
    program = json.dumps(program_of(launch)).encode()
    found = {f"{_RUNNER}/code.zip": _code(), f"{_RUNNER}/program.json": program}
    if launch.container and not launch.container.image.startswith(UV_IMAGE):
        found[f"{_RUNNER}/uv.gz"] = _own_uv()  # the cluster may be unable to pull the default image
    return found


@cache
def _code() -> bytes:
    """Ray has `packaging`, but an image may not."""
    modules = (each for each in files("packaging").iterdir() if each.name.endswith(".py"))
    return packed({f"tools/packaging/{each.name}": each.read_text("utf-8") for each in modules})


@cache
def _own_uv() -> bytes:
    return gzip.compress(Path(uv).read_bytes(), 1) if (uv := find_uv()) else b""


def with_result_files(launch: Launch, output: Path) -> Launch:
    """Add the large values that a function's output names to its artifacts. Raises OSError."""
    directory = launch.pool.results if launch.pool else ""
    if not (directory and output.is_file() and FILE.encode() in output.read_bytes()):
        return launch
    work = launch.work or Work(directory=directory, chunks="", has_volume=True, first_folder="")
    Path(work.directory).mkdir(PASSABLE, parents=True, exist_ok=True)
    patterns = tuple(dict.fromkeys((*work.artifacts, RESULT_FILES)))  # a fetch may be repeated
    return replace(launch, work=replace(work, artifacts=patterns))


def with_image_remedy(end: End, launch: Launch) -> End:
    """Replace the remedy for a failed pull if the pool has chosen the image, and not the job."""
    is_pull = end.obstacle in ("image", "login", "registry") and "sidecar_image" not in end.detail
    if not (is_pull and (launch.python or launch.argv)):
        return end
    cause = end.detail.rpartition("; ")[0] or end.detail
    return end._replace(detail=f"set the pool's `image` to one that its Pods can pull; {cause}")


def with_failure(end: End, launch: Launch, output: Path) -> End:
    """Add the exception that a Python job has left in place of its output."""
    if launch.python is None or end.reason != "exit" or not end.code:
        return end
    detail, obstacle = take_failure(str(output), REASONS)
    return end._replace(detail=detail, obstacle=obstacle)
