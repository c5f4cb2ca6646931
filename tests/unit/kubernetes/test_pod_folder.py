"""Which files of a Pod's folder are the job's own work, and when their loss gets a warning."""

import asyncio
from datetime import UTC, datetime
from unittest import mock

import pytest
from msgspec.structs import replace

from actors.backends.job_supervisor.pools.kubernetes.pod import (
    JOB,
    SIDECAR,
    WRITTEN_FILES_ANNOTATION,
    ContainerStatus,
    Metadata,
    Phase,
    Pod,
    State,
    Status,
)
from actors.backends.job_supervisor.pools.kubernetes.pod_folder import PodFolder, written_sizes
from actors.backends.job_supervisor.pools.port import Handover
from actors.core.files.listing import FileEntry
from actors.core.files.pool_folder import FolderTerms
from actors.core.supervisor.launch import InPool, SecretValues, Work
from tests.environments.kubernetes.holder import launch_of

WORK = Work(directory="", chunks="", has_volume=True, first_folder="", artifacts=("out",))
LAUNCH = replace(
    launch_of("", work=WORK, secrets=SecretValues(in_files=("",)), cwd="/jobd/work/run"),
    pool=InPool(secret_paths=("key",), folder_terms=FolderTerms(60_000, 0)),
)
SENT = [
    FileEntry("jobd/work/src/a.py", "file", 3, modified_ns=50 * 10**9),
    FileEntry("jobd/work/link", "symlink", target="src"),
]
TAGS = {f"{folder}/CACHEDIR.TAG": (0, 0) for folder in (".cache", "src", "run", "out")}
# A path, its size and time, and whether it returns. The job has started at 100.
FILES = {
    "new": ("model.pt", (3, 50), True),
    "as sent": ("src/a.py", (3, 50), False),
    "rewritten": ("src/a.py", (3, 100), True),
    "resized": ("src/a.py", (4, 50), True),
    "a sent link": ("link", (3, 100), False),
    "a replaced link": ("link", (3, 101), True),
    "a link to a longer name": ("link", (4, 100), True),
    "a secret": ("key", (0, 100), False),
    "a package": (".venv/a.py", (1, 100), False),
    "a cache": (".cache/blob", (1, 100), False),
    "a tag beside sent files": ("src/model.pt", (1, 100), True),
    "a tag in the job's directory": ("run/model.pt", (1, 100), True),
    "a tag among artifacts": ("out/model.pt", (1, 100), True),
}


@pytest.mark.parametrize("name", FILES)
def test_only_the_jobs_own_files_return(name):
    path, stamp, returns = FILES[name]
    sizes, caches = written_sizes(TAGS | {path: stamp}, LAUNCH, SENT, 100)
    assert caches == {".cache": stamp[0] if name == "a cache" else 0}
    assert sizes.get(path) == (stamp[0] if returns else None)


# How long the job ran, its sidecar's exit code and release, whether the node can rely on the terms,
# and whether the job gets a warning.
ENDS = {
    "the sidecar has found nothing": (60, 0, "0.9.0", True, False),
    "an older sidecar hasn't looked": (60, 0, "0.8.0", False, False),
    "killed after costly work": (60, 137, "0.9.0", True, True),
    "killed after cheap work": (59, 137, "0.9.0", True, False),
}


@pytest.mark.parametrize("name", ENDS)
def test_a_pod_without_a_sidecar(name):
    ran_s, code, release, has_terms, is_warned = ENDS[name]
    start, end = (datetime.fromtimestamp(100 + each, UTC) for each in (0, ran_s))
    job = ContainerStatus(JOB, State(terminated=Phase("", "", 137, start, end)))
    sidecar = ContainerStatus(SIDECAR, State(terminated=Phase(exit_code=code)))
    annotations = {WRITTEN_FILES_ANNOTATION: "true"} if release != "0.8.0" else {}
    pod = Pod(Metadata(annotations=annotations), status=Status(container_statuses=(job, sidecar)))
    folder = PodFolder(None, events := mock.Mock(), Handover("key", LAUNCH, "", 0, False, ""))
    assert asyncio.run(folder.fetch(pod, was_stopped=False, has_unmatched=False)) is has_terms
    assert events.left_behind.called is is_warned


@pytest.mark.parametrize(
    ("ran_s", "work", "is_warned"), [(60, WORK, True), (59, WORK, False), (60, None, False)]
)
def test_a_lost_pod_warns_costly_work_that_has_a_folder(ran_s, work, is_warned):
    handover = Handover("key", replace(LAUNCH, work=work), "", 0, False, "")
    assert PodFolder(None, events := mock.Mock(), handover).lose(ran_s) is bool(work)
    assert events.left_behind.called is is_warned
