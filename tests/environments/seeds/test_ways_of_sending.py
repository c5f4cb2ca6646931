"""The scenarios of `--send .`, for every other way to send a folder. CI runs a few of them."""

from __future__ import annotations

from typing import ClassVar

import pytest

from tests.integration.containers.conftest import engine, node, shared, started_engine  # noqa: F401
from tests.integration.job_files.code_scenarios import DOCKERFILE, CodeScenarios, PrintedWay, Way
from tests.integration.job_files.conftest import upload
from tests.integration.job_files.folder_scenarios import FolderScenarios


class TestWays(CodeScenarios):
    @pytest.fixture(params=["project", "image", "build"])
    def way(self, request, node, tmp_path, shared):  # noqa: F811
        return Way(request.param, node, tmp_path, shared)


class TestPrinted(CodeScenarios):
    @pytest.fixture(params=["send", "build"])
    def way(self, request, node, tmp_path, shared):  # noqa: F811
        return PrintedWay(request.param, node, tmp_path, shared)


class TestBuiltFolders(FolderScenarios):
    keys: ClassVar = {"type": "container", "user": "1000:1000"}

    def code(self, node, files):  # noqa: F811
        dockerfile = DOCKERFILE.replace("WORKDIR /app", "RUN mkdir -m 777 /app\nWORKDIR /app")
        dockerfile = dockerfile.replace("COPY", "COPY --chown=1000:1000")
        own = {"Dockerfile": dockerfile.encode(), ".dockerignore": b"Dockerfile\n.dockerignore"}
        return {"build": upload(node, files | own)}

    def resume_warnings(self, job):
        return [notice["text"] for notice in job["notices"]]

    def submit(self, node, shell, resumes="", **spec):  # noqa: F811
        code = {} if "build" in spec else self.code(node, {})
        return super().submit(node, shell, resumes, **spec | code)
