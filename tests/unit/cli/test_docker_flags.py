"""A `docker run` line works with jobctl in the place of docker, or jobctl explains why not."""

from __future__ import annotations

import re
import shlex
import shutil
import subprocess

import pytest

from actors.core.docker.options import TAKES_VALUE
from jobd.cli.jobs.job_create import run
from tests.support.parts import need
from tests.unit.cli.jobs import spec_of

pytestmark = pytest.mark.sampled

GIB = 2**30


def submitted(served, jobctl, line):
    return spec_of(served, jobctl(*shlex.split(line), code=0).text.strip())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("flags", "keys"),
    [
        ("--rm -t --restart=no --ipc host", {}),
        ("-w /app -u1:2 -l a=b --rm", {"cwd": "/app", "user": "1:2", "labels": {"a": "b"}}),
        ("--entrypoint sh --net=none", {"entrypoint": ["sh"], "network": "none"}),
        ("--entrypoint '' --init=false", {"entrypoint": [], "init": False}),
        ("--shm-size=8GB --pull always", {"shm_size": 8 * GIB, "pull": "always"}),
        ("--rm --cpus .5 --memory 2G", {"resources": {"cpu": 0.5, "memory": 2 * GIB}}),
        ("--rm --gpus all", {"resources": {"gpu": 1}}),
        ("--gpus 2 --runtime nvidia", {"resources": {"gpu": 2}}),
        ("--rm --gpu 2 --gpus all", {"resources": {"gpu": 2}}),
        ("--rm --gpus '\"device=GPU-a\"'", {"resources": {"gpu": {"uuid": "GPU-a"}}}),
        ("--publish 81:80 -p 82:80", {"ports": ["81:80", "82:80"]}),
        ("--mount type=bind,src=/a,dst=/b,ro -v c:/d", {"volumes": ["/a:/b:ro", "c:/d"]}),
        ("--device /dev/kfd --device=/dev/dri", {"devices": ["/dev/kfd", "/dev/dri"]}),
        ("--add-host db=10.0.0.5", {"extra_hosts": ["db:10.0.0.5"]}),
        ("--tmpfs /a.b:rw,size=1g", {"tmpfs": {"/a.b": GIB}}),
        ("--ulimit memlock=-1 --ulimit stack=65536", {"ulimits": {"memlock": -1, "stack": 65536}}),
        ("--ulimit nofile=99:99 --pids-limit 9", {"limits": {"nofile": 99, "nproc": 9}}),
        ("--stop-signal SIGINT --stop-timeout 60", {"kill_signal": "INT", "kill_grace": "1m"}),
        ("--restart on-failure:2", {"retry": {"max_attempts": 3}}),
    ],
)
def test_flags_make_the_same_job_as_their_keys(served, jobctl, flags, keys):
    spec = {"name": "j", "type": "container", "image": "mine", "command": ["-w", "a b"]} | keys
    expected = spec_of(served, served.api("POST", "/jobs", spec).json["id"])
    assert submitted(served, jobctl, f"run -d --name j {flags} mine -w 'a b'") == expected
    assert submitted(served, jobctl, f"job create j {flags} --image mine -- -w 'a b'") == expected


@pytest.mark.parametrize("flags", ["-it", "-ti", "-i -t", "-t -i", "--interactive --tty"])
def test_it_makes_a_job_interactive(flags):
    params = run.make_context("run", [*flags.split(), "ubuntu:24.04", "bash"]).params
    assert (params["interactive"], params["image"]) == (True, "ubuntu:24.04")


def test_all_other_flags_are_explained_at_once(served, jobctl):
    line = "run -dit --privileged -e HF_TOKEN --gpus device=1 -h box --source . -w /a mine"
    said = jobctl(*line.split(), code=64).err
    explained = set(re.findall(r"\| (.+?):", said))
    assert explained == {
        "-i",
        "--privileged",
        "-e HF_TOKEN",
        "--gpus device=1",
        "-h box",
        "--source .",
    }
    assert "--secret" in jobctl("run", "-e", "HF_TOKEN", "ls", code=64).err
    assert served.api("GET", "/jobs").json["items"] == []


def test_a_difference_is_named_and_the_help_has_none_of_these_flags(jobctl):
    said = jobctl("run", "-d", "--gpus=all", "--ipc=host", "mine", code=0).err
    assert "one GPU" in said
    assert "its own /dev/shm" in said
    assert "--shm-size" not in jobctl("run", "--privileged", "--help", code=0).text


def test_a_program_is_never_taken_for_an_image(served, jobctl):
    assert "`-- python`" in jobctl("run", "--gpus=1", "-v", "a:data", "python", code=64).err
    assert submitted(served, jobctl, "run -d --gpus 1 -- python -u")["argv"] == ["python", "-u"]
    assert submitted(served, jobctl, "run -d --memory 1G ls --rm")["argv"] == ["ls", "--rm"]


def test_flags_add_to_a_file_and_a_compose_file_is_recognized(served, jobctl, tmp_path):
    file = tmp_path / "job.yaml"
    file.write_text("{name: j, type: container, image: mine, devices: [/dev/a]}")
    spec = submitted(served, jobctl, f"run -d -f {file} --device /dev/b")
    assert spec["backend"]["devices"] == ["/dev/a", "/dev/b"]
    file.write_text("{services: {app: {build: ., volumes: ['./a:/a']}}, volumes: {data: {}}}")
    assert "docker compose -p" in jobctl("run", "-f", str(file)).err


def test_a_volume_of_this_machine_gets_a_remedy(jobctl, tmp_path, monkeypatch):
    (tmp_path / "shop").mkdir()
    monkeypatch.chdir(tmp_path / "shop")
    monkeypatch.setenv("HOME", str(tmp_path))

    def said(source):
        return jobctl("run", "-d", "--image", "mine", "-v", f"{source}:/out", code=0).err

    assert "`-v ./out:/out`" in said(tmp_path / "shop/out")
    assert "`-v '~/.cache/hub:/out'`" in said(tmp_path / ".cache/hub")
    assert "this machine" not in said("/srv/data") + said("~/.cache") + said("models")


@pytest.mark.slow
def test_the_table_agrees_with_the_help_of_docker():
    need("docker", shutil.which("docker") is not None, "the docker program")
    text = subprocess.check_output(["docker", "run", "--help"], text=True)
    rows = re.findall(r"^ {2,6}(?:(-\w), )?(--[\w-]+)( \w)?", text, re.MULTILINE)
    listed = {name: bool(value) for *names, value in rows for name in filter(None, names)}
    listed.pop("--help")
    assert listed == {name: TAKES_VALUE.get(name) for name in listed}


@pytest.mark.parametrize(
    ("flags", "setting"),
    [
        ("-f docker/Dockerfile.prod", "--dockerfile docker/Dockerfile.prod"),
        ("-f gpu.dockerfile -- python a.py", "--dockerfile gpu.dockerfile"),
    ],
)
def test_a_dockerfile_in_place_of_a_spec_leads_to_its_key(jobctl, flags, setting):
    assert f"`{setting}`" in jobctl("run", "--build", ".", *flags.split(), code=64).err


@pytest.mark.parametrize(
    ("flags", "words"),
    [("--build . --build-arg A", "give NAME=VALUE"), ("--image a --target b", "need a build")],
)
def test_the_flags_of_docker_build_need_a_value_and_a_build(jobctl, flags, words):
    assert words in jobctl("run", *flags.split(), code=64).err
