"""A command that runs `docker run` or an unnamed Compose project gets a warning."""

from __future__ import annotations

import shlex

import pytest

from actors.core.spec.job import job_warnings


def warnings_of(job):
    return [notice.message for _, notice in job_warnings(job)]


def forms_of(line):
    cmd, *args = shlex.split(line)
    return [{"shell": line}, {"cmd": cmd, "args": args}, {"cmd": "bash", "args": ["-ec", line]}]


@pytest.mark.parametrize(
    ("line", "equivalent"),
    [
        ("docker run --rm --gpus all a:1 sh -c 'b; c'", "--gpus all --image a:1 -- sh -c 'b; c'"),
        ("sudo -n /usr/bin/docker container run -dp 80:80 web", "-d -p 80:80 --image web"),
        ("timeout 1h podman --log-level info run --name=a web", "--name=a --image web"),
        ("docker run --privileged web", "--image web"),
        ("docker run --unheard-of 1 web", "--image IMAGE"),
    ],
)
def test_docker_run_gets_the_equivalent_line(line, equivalent):
    for job in forms_of(line):
        [warning] = warnings_of(job)
        assert warning.endswith(f"`jobctl run {equivalent}`")
        assert ("without --privileged" in warning) == ("--privileged" in line)


def test_a_script_keeps_its_quotes_and_gets_one_warning():
    script = '# it\'s a test\nmake && docker run \\\n -u $(id -u) -e "A=$B" web >log 2>&1\n'
    [warning] = warnings_of({"shell": f"{script}docker run other"})
    assert warning.endswith('`jobctl run -u $(id -u) -e "A=$B" --image web`')
    assert warnings_of({"shell": "id=$(docker run -d web)"})


@pytest.mark.parametrize(
    "line",
    ["docker compose run -p 80:80 app", "docker-compose up", "docker compose -f ./gpu.yaml up"],
)
def test_an_unnamed_project_is_told_about_p(line):
    for job in forms_of(line):
        [warning] = warnings_of(job)
        assert "-p NAME" in warning
        assert not warnings_of(job | {"cwd": "/srv/shop"})
        assert not warnings_of(job | {"environment": {"COMPOSE_PROJECT_NAME": "shop"}})


@pytest.mark.parametrize(
    "line",
    [
        "docker compose -f a.yaml -p shop run app",
        "docker compose --project-name=shop up",
        "docker compose -f /srv/shop/compose.yaml up",
        "docker compose version",
        "cd /srv/shop && docker compose up",
        "docker exec web npm run build",
        "echo docker run web",
        "echo 'a; docker run web'",
        "ssh box docker run web",
        "npm run docker",
        "docker",
    ],
)
def test_other_commands_get_no_warning(line):
    assert not any(map(warnings_of, forms_of(line)))
