"""Build a job spec from the options of `job create` and `run`.

Values such as `5m` and `512MiB` are sent as they were typed. The node parses and validates them.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from actors.core.supervisor.volume import is_name, volume_of
from actors.core.text.decoding import in_utf8
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.given_input import input_key, read_argument
from jobd.cli.specs.spec_command import missing_image_remedy
from jobd.client.spec_changes import changed
from jobd.notices import ignoring, report_once


def make_spec(
    name: str,
    words: Sequence[str],
    argv: Sequence[str] | None,
    *,
    type_: str,
    image: str | None,
    module: str | None,
    **options: Any,
) -> dict[str, Any]:
    """Return the spec that options make, the words before `--`, and `argv`, those behind it."""
    check_build_flags(options, dict)
    if image is not None:
        if type_ not in ("command", "container"):
            raise Failure(f"--image can't be combined with -t {type_}", exit_code=USAGE)
        type_, words = "container", (image, *words)
    if options["build"] is None:
        program = what_runs(type_, words, argv, module)
    else:
        type_, program = "container", container_command(words, argv or ())
    spec = {"name": name, "type": type_, **program}
    if type_ != "container":
        _check_without_image(options)
    if options["cache_version"] is not None and options["cache"] is None:
        remedy = "Say how long the result may be reused, for example with --cache 7d."
        raise Failure("--cache-version needs --cache", remedy=remedy, exit_code=USAGE)
    spec |= with_env_file_flag(keys_of(options), options, spec)
    if options["settings"]:
        from jobd.cli.specs.settings import with_settings  # it loads the spec reader

        spec = with_settings(spec, options["settings"])
    if type_ == "python":
        from jobd.cli.specs.module_files import python_spec

        return python_spec(spec, Path((*words, *(argv or ()))[0]))
    return spec


def check_build_flags(options: dict[str, Any], get_spec: Callable[[], dict[str, Any]]) -> None:
    """Raise Failure for flags of `docker build` if neither --build nor the spec has a build."""
    if "build" in options["docker_keys"] and not options["build"] and "build" not in get_spec():
        raise Failure(
            "--build-arg, --target and --dockerfile need a build",
            remedy="Add `--build DIR`, where DIR has the Dockerfile.",
            exit_code=USAGE,
        )


def _check_without_image(options: dict[str, Any]) -> None:
    """Raise Failure for the forms of -p and -v that need a container."""
    remedy = missing_image_remedy()
    if options["ports"]:
        raise Failure("-p is only for containers", remedy=remedy, exit_code=USAGE)
    for text in options["volumes"]:
        volume = volume_of(text)
        has_relative_target = volume["target"] and not volume["target"].startswith("/")
        if not (is_name(volume["source"]) and has_relative_target):
            raise Failure(
                f"-v {text} is only for containers; a command takes a name and a relative "
                "folder, as in -v cifar:data",
                remedy=remedy,
                exit_code=USAGE,
            )


def keys_of(options: dict[str, Any]) -> dict[str, Any]:
    """Return the keys that flags set, except the name, program and env files. Raises Failure."""
    gpu = _given(count=options["gpu"], memory=options["gpu_memory"])
    wanted = {
        "environment": environment_of(options["environment"], options["secrets"]),
        "labels": pairs("--label", options["labels"]),
        "resources": _given(cpu=options["cpu"], memory=options["memory"], gpu=gpu or None),
        "timeout": options["timeout"],
        "retry": _retry(options["retry"]),
        "priority": options["priority"],
        **{switch: True for switch in ("notify", "preempt", "isolated") if options[switch]},
        "concurrency": list(map(_limit, options["concurrency"])),
        "trigger": _trigger(options),
        "placement": _given(node=options["node"], pool=options["pool"]),
        "cwd": options["cwd"],
        "build": options["build"],
        "project": options["project"],
        "workspace": options["workspace"],
        "extras": list(options["extras"]),
        "groups": list(options["groups"]),
        "files": _files(options),
        "artifacts": list(options["get"]),
        "cache": _given(ttl=options["cache"], version=options["cache_version"]),
        "user": options["user"],
        "volumes": list(options["volumes"]),
        "ports": list(options["ports"]),
        "tasks": options["tasks"],
        "parallelism": options["parallelism"],
    }
    keys = {key: value for key, value in wanted.items() if value not in (None, {}, [])}
    if options["gpu"] == 0:  # for a spec or a resumed job that has a GPU
        keys["resources"]["gpu"] = None
    if options["resumable"]:
        keys["checkpoint"] = {"folder": True}
    elif options["checkpoint"]:
        keys["checkpoint"] = {}
    return changed(options["docker_keys"], keys) | input_key(options["inputs"])


def with_env_file_flag(
    keys: dict[str, Any], options: dict[str, Any], spec: dict[str, Any]
) -> dict[str, Any]:
    """Add the variables of --env-file to the keys that flags set in a spec. Raises Failure."""
    if not options["env_file"]:
        return keys
    from jobd.cli.specs.settings import with_settings  # it loads the spec reader
    from jobd.files.env_files import plain_variables

    job = with_settings(changed(spec, keys), options["settings"])
    with ignoring(job):
        variables = plain_variables(options["env_file"], job, report_once)
    return keys | {"environment": variables | keys.get("environment", {})} if variables else keys


def _retry(retries: int | None) -> dict[str, int] | None:
    return None if retries is None else {"max_attempts": retries + 1}


def _files(options: dict[str, Any]) -> list[Any]:
    of_jobs = map(_of_job, options["from_jobs"])
    return [*options["send"], *of_jobs, *map(_dataset, options["datasets"])]


def _of_job(text: str) -> dict[str, str]:
    job, colon, path = text.partition(":")
    return {"job": job, "artifact": path} if colon else {"job": job}


def _limit(text: str) -> dict[str, Any]:
    found = re.fullmatch(r"(.+)=([0-9]{1,18})(?:/(.+))?", text)
    if found is None:
        raise Failure(
            f"--concurrency must be KEY=N or KEY=N/PER, not {text!r}",
            remedy="Write api=4 for four jobs at once, or api=60/1m for 60 starts a minute.",
            exit_code=USAGE,
        )
    return _given(key=found[1], max=int(found[2]), per=found[3])


def _dataset(text: str) -> dict[str, str]:
    name, colon, target = text.partition(":")
    if ":" in target:
        remedy = "A dataset is always read-only, so it takes no options."
        raise Failure(
            f"--dataset must be NAME[:TARGET], not {text!r}", remedy=remedy, exit_code=USAGE
        )
    return {"dataset": name} | ({"target": target} if colon else {})


def what_runs(
    type_: str, words: Sequence[str], argv: Sequence[str] | None, module: str | None
) -> dict[str, Any]:
    """Return the keys of a spec that name its command, image or module. Raises Failure."""
    if type_ in ("js", "javascript"):
        return _js(module, (*words, *(argv or ())))
    if module is not None:
        raise Failure("--module requires -t js", exit_code=USAGE)
    if type_ == "python":
        return _python((*words, *(argv or ())))
    if type_ == "wasm":
        return _wasm((*words, *(argv or ())))
    return _container(words, argv or ()) if type_ == "container" else _command(words, argv)


def read_spec(file: str) -> bytes:
    """Return the text of a spec's file; `-` is stdin. Raises Failure."""
    return in_utf8(read_argument(f"@{file}"))


def _command(words: Sequence[str], argv: Sequence[str] | None) -> dict[str, Any]:
    if words and argv is not None:
        raise Failure(
            f"{' '.join(words)!r} comes before --, but the rest of the command comes after it",
            remedy="Put the whole command after --.",
            exit_code=USAGE,
        )
    if len(words) == 1 and any(c.isspace() for c in words[0]):
        return {"shell": words[0]}
    if not (command := words or argv):
        raise Failure(
            "no command was given",
            remedy="Give it as one string, or as words after --.",
            exit_code=USAGE,
        )
    return {"cmd": command[0], "args": list(command[1:])}


def _container(before: Sequence[str], argv: Sequence[str]) -> dict[str, Any]:
    if not (words := (*before, *argv)):
        raise Failure(
            "no image was given",
            remedy="The job's name comes first: `jobctl job create NAME -t container IMAGE`.",
            exit_code=USAGE,
        )
    if before:
        return {"image": words[0]} | container_command(before[1:], argv)
    return {"image": words[0]} | container_command((), argv[1:])


def container_command(before: Sequence[str], argv: Sequence[str]) -> dict[str, Any]:
    """Return a container's key `command`, if there are words before or after `--`."""
    if len(before) == 1 and not argv and any(c.isspace() for c in before[0]):
        return {"command": before[0]}
    command = [*before, *argv]
    return {"command": command} if command else {}


def _js(module: str | None, words: Sequence[str]) -> dict[str, Any]:
    from jobd.cli.specs.module_files import module_files

    if module is None and len(words) == 1 and Path(words[0]).is_file():
        module = words[0]
    elif module is None or words:
        raise Failure(
            "a js job needs a file or --module NAME, and can't have arguments", exit_code=USAGE
        )
    file = Path(module)
    return module_files(file) if file.is_file() else {"module": module}


def _python(words: Sequence[str]) -> dict[str, Any]:
    from jobd.cli.specs.module_files import python_file

    if not words or not Path(words[0]).is_file():
        raise Failure(
            f"there is no file {words[0]}" if words else "no script was given",
            remedy="Give a Python file on this machine, followed by its arguments.",
            exit_code=USAGE,
        )
    script, *args = words
    return python_file(script, Path(script)) | ({"args": args} if args else {})


def _wasm(words: Sequence[str]) -> dict[str, Any]:
    if not words:
        raise Failure(
            "no module was given",
            remedy="Give a .wasm file on this machine, followed by its arguments.",
            exit_code=USAGE,
        )
    module, *args = words
    return {"module": module} | ({"args": args} if args else {})


def _trigger(options: dict[str, Any]) -> dict[str, Any]:
    cron = list(options["cron"])
    return _given(
        at=options["at"],
        delay=options["delay"],
        cron=(cron[0] if len(cron) == 1 else cron) or None,
        every=options["every"],
        event=list(options["on_event"]) or None,
        timezone=options["timezone"],
    )


def _given(**values: Any) -> dict[str, Any]:
    return {name: value for name, value in values.items() if value is not None}


def environment_of(texts: Sequence[str], secrets: Sequence[str]) -> dict[str, Any]:
    """Return the environment that `--env` and `--secret` give. Raises Failure."""
    if any("=" not in text for text in secrets):
        raise Failure(
            "--secret needs a variable and the name of a secret",
            remedy="Use `--secret VARIABLE=SECRET`, as in `--secret API_KEY=api-key`.",
            exit_code=USAGE,
        )
    named = {key: {"secret": name} for key, name in pairs("--secret", secrets).items()}
    if names := [text for text in texts if text.isidentifier()]:
        from actors.core.docker.options import VARIABLE_ADVICE

        raise Failure(f"--env {names[0]} has no value: {VARIABLE_ADVICE}", exit_code=USAGE)
    given: dict[str, Any] = pairs("--env", texts)
    if twice := given.keys() & named.keys():
        raise Failure(f"--env and --secret both set {min(twice)}", exit_code=USAGE)
    return given | named


def pairs(option: str, texts: Sequence[str]) -> dict[str, str]:
    """Return the values of an option that takes K=V. Raises Failure."""
    found = {}
    for text in texts:
        key, equals, value = text.partition("=")
        if not equals or not key:
            raise Failure(f"{option} takes K=V, not {text!r}", exit_code=USAGE)
        found[key] = value
    return found
