"""A program that a shell can't find gets the advice `--project` only if that would bring it."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from jobd.cli.jobs.advice.missing_packages import missing_packages_advice


@pytest.mark.parametrize(
    ("line", "is_advised"),
    [
        ("sh: 1: nvidia-smi: not found", False),
        ("bash: line 1: nvidia-smi: command not found", False),
        ("make: nvcc: No such file or directory", False),
        ("sh: 1: python: not found", True),
        ("bash: line 1: torchrun: command not found", True),
        ("make[1]: python3: No such file or directory", True),
        ("ModuleNotFoundError: No module named 'torch'", True),
    ],
)
def test_which_errors_a_project_would_mend(line, is_advised, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("requirements.txt").write_text("torch")
    (torchrun := Path(".venv/bin/torchrun")).parent.mkdir(parents=True)
    torchrun.write_text("#!/usr/bin/python")
    torchrun.chmod(0o755)
    client = SimpleNamespace(call=lambda _: {"items": [{"text": line}]})
    job = {"id": "a", "type": "command", "reason": "exit", "spec": {"argv": ["sh"]}}
    typed = SimpleNamespace(with_flags=lambda *flags: " ".join(flags))
    assert (missing_packages_advice(client, job, typed) is not None) is is_advised
