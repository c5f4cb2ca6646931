"""The stories that a team takes from its node to a pool, where they need only the pool's name.

Each story's work writes `last.txt`, and then meets the ending that its variable `ENDING` names.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from subprocess import check_call

from actors.folders.uv_program import find_uv
from actors.runners.job_supervisor.pools.kubernetes.default_image import default_image
from tests.environments.pools.engine import started
from tests.environments.pools.kubernetes_engine import Kubernetes
from tests.integration.containers.engines import running_engine
from tests.integration.containers.local_images import import_image
from tests.integration.python.conftest import write_wheel

HALFWAY = "halfway"
_WORK = f"""\
import os, pathlib, time

def work(item):
    import tiny
    pathlib.Path("last.txt").write_text(f"{{tiny.ANSWER}}")
    print("{HALFWAY}", flush=True)
    if os.environ["ENDING"] == "crash":
        raise ValueError("the loss is not a number")
    if os.environ["ENDING"] != "success":
        time.sleep(600)
    pathlib.Path("model").mkdir(exist_ok=True)
    pathlib.Path("model/weights").write_text(f"{{item * tiny.ANSWER}}")
    return item * tiny.ANSWER
"""
TRAIN = _WORK + 'print("result", work(int(os.environ.get("ITEM", 1))))'
_IN_SHELL = (
    f"printf 42 >last.txt; echo {HALFWAY}; "
    "case $ENDING in success) ;; crash) exit 1 ;; *) sleep 600 ;; esac"
)
_PIPELINE = f"""\
name: primes
defaults: KEYS
jobs:
  find:
    shell: seq 100 | factor | awk 'NF == 2' > primes.txt; {_IN_SHELL}
    artifacts: [primes.txt]
  count:
    shell: wc -l primes.txt
    files: [{{step: find}}]
"""
_APP = f"""\
import jobd
{_WORK}
app = jobd.App("shop", deployed=True)

@app.job(dependencies=["tiny"], reuse=True, idle="8h", **KEYS)
def embed(item: int) -> int:
    return work(item)
"""
_CALL = "import jobd; print('result', jobd.get_function('shop', 'embed').submit(2).result())"
_MAP = f"""\
import jobd
{_WORK}
@jobd.job(dependencies=["tiny"], **KEYS, **PLACEMENT)
def embed(item):
    return work(item)

if __name__ == "__main__":
    print("result", sum(embed.map(range(50))))
"""


@dataclass(frozen=True, kw_only=True)
class Story:
    """In its lines, POOL stands for `--pool`, and FLAGS for the variables and the GPU.

    In its files, KEYS stands for those as a mapping, and PLACEMENT for the pool.
    """

    name: str
    files: Mapping[str, str] = field(default_factory=dict)
    before: str = "true"
    line: str
    after: str = "true"  # follows a success
    printed: str  # by a success


STORIES = (
    Story(
        name="command",
        line=f"jobctl run POOL FLAGS -- sh -c '{_IN_SHELL}; uname'",
        printed="Linux",
    ),
    Story(
        name="schedule",
        before="jobctl job create backup POOL FLAGS --cron '0 3 * * *' --send train.py "
        f"--get backup.tgz -- sh -c 'tar -czf backup.tgz train.py; {_IN_SHELL}'",
        line="jobctl start backup --follow",
        after="jobctl job download backup --to restored && tar -tzf restored/backup.tgz",
        printed="train.py",
    ),
    Story(
        name="project",
        files={"requirements.txt": "tiny"},
        line="jobctl run POOL FLAGS --project . --get model/ -- python train.py",
        after="echo weights $(cat model/weights)",
        printed="weights 42",
    ),
    Story(
        name="workspace",
        files={"requirements.txt": "tiny"},
        line="jobctl run POOL FLAGS --workspace . --get model/ -- python train.py",
        after="jobctl run POOL FLAGS --workspace . -- sh -c 'echo found $(cat last.txt model/*)'",
        printed="found 4242",
    ),
    Story(
        name="sweep",
        files={"requirements.txt": "tiny"},
        line="jobctl run POOL FLAGS --project . --sweep item=1,2 --wait --name sweep "
        "-- sh -c 'ITEM={item} python train.py'",
        after="for job in $(jobctl job list -o name --limit 2); do jobctl logs $job; done | sort",
        printed="result 42\nresult 84",
    ),
    Story(
        name="pipeline",
        files={"primes.yaml": _PIPELINE},
        before="jobctl apply POOL -f primes.yaml",
        line="jobctl start primes --follow",
        after="jobctl logs primes/count",
        printed="25 primes.txt",
    ),
    Story(
        name="app",
        files={"shop.py": _APP},
        before="jobctl app deploy POOL shop:app",
        line=f'python -c "{_CALL}"',
        printed="result 84",
    ),
    Story(name="map", files={"many.py": _MAP}, line="python many.py", printed="result 51450"),
)


def offline(wheels: Path) -> dict[str, str]:
    """Write the stories' packages, and return the variables with which uv finds them."""
    wheels.mkdir(exist_ok=True)
    write_wheel(wheels, "tiny", "ANSWER = 42")
    write_wheel(wheels, "pip", "")
    return {"UV_OFFLINE": "1", "UV_FIND_LINKS": str(wheels)}


@contextmanager
def kubernetes_with_python(folder: Path) -> Iterator[Kubernetes]:
    """Run a cluster with two pretended GPUs, and with stand-ins for images that have Python.

    The default image has uv, and `python:test` doesn't. `shell:test` has neither uv nor Python.
    """
    uv, default = Path(find_uv()), default_image({}, "")
    (programs := folder / "programs").mkdir()
    (programs / "uv").symlink_to(uv)
    home = Path(sys.base_prefix).resolve()
    (stdlib,) = home.glob("lib/python3.*")
    python = [home / "bin/python3", *stdlib.glob("lib-dynload/*.so")]
    libraries = ("dl", "gcc_s", "m", "pthread", "rt")  # every distribution has these
    for_uv = [file for name in libraries for file in Path("/lib").glob(f"*-gnu/lib{name}.so.?")]
    with running_engine("docker") as engine:
        tools = [programs / "uv", Path("/usr/bin/factor")]
        import_image(engine, default, [*python, *tools], data=[stdlib])
        import_image(engine, "python:test", [*python, *for_uv], data=[stdlib])
        import_image(engine, "shell:test", for_uv)
        save = ["docker", "save", "-o", folder / "images.tar", default, "python:test", "shell:test"]
        check_call(save, env=engine.client_environment)
    with started(Kubernetes()) as cluster:
        cluster.images("import", folder / "images.tar")
        gpus = '{"status": {"capacity": {"nvidia.com/gpu": "2"}}}'
        cluster.kubectl("patch", "node/127.0.0.1", "--subresource=status", "-p", gpus)
        yield cluster
