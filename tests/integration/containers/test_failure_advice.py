"""The advice after a container's common failures works, if you follow it as it is printed."""

from __future__ import annotations

import pytest

from tests.integration.advice.failures import RUN, from_file, run
from tests.integration.advice.reader import Reader, edit, setting
from tests.integration.containers.conftest import ENGINE
from tests.integration.containers.jobs import IMAGE

pytestmark = [
    pytest.mark.skipif(ENGINE == "containerd", reason="CRI can't read a container"),
    pytest.mark.sampled,
]

IN_IMAGE = f"--image {IMAGE}"
CASES = [
    run(f"{IN_IMAGE} -- sh hello.sh", RUN),
    run(f"{IN_IMAGE} --send words.txt 'sh hello.sh && true'", RUN),
    from_file({"type": "container", "image": IMAGE, "command": "sh hello.sh"}, setting("files:")),
    run(f"{IMAGE} echo hello", RUN),
    run(f"--send hello.sh {IMAGE} sh hello.sh", RUN),
    run(f"{IN_IMAGE} --project . -- sh hello.sh", edit("(--send)", "--project", "--send")),
    run(f"--workspace . {IMAGE} sh hello.sh", RUN),
    run(f"{IN_IMAGE} --workspace . --sweep n=1,2 --wait echo {{n}}", RUN),
    run(f"{IN_IMAGE} --resumable --send words.txt 'test -e saved || ! touch saved'", RUN),
]


@pytest.mark.parametrize("case", CASES, ids=str)
def test_the_advice_works(node, tmp_path, case):
    case.check(Reader(node.data, tmp_path))
