"""Replace common GitHub actions with commands that have the same effect on a node."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from jobd.cli.importers.github_expressions import NoEquivalentError
from jobd.cli.importers.imported import Imported
from jobd.cli.importers.keys import Keys, noted, same
from jobd.cli.importers.source import mapping, text_of


class _Action(NamedTuple):
    """`script` gets `inputs` as variables, with these defaults. Only `unused` may be dropped."""

    note: str
    script: str
    inputs: Mapping[str, str]
    unused: tuple[str, ...]


_OF_SETUP: Final = ("cache", "cache-dependency-path", "check-latest", "architecture", "token")
_PYTHON: Final = """\
v=${PYTHON_VERSION:-$(head -n 1 .python-version 2> /dev/null || echo 3)}
to=$(mktemp -d -p "$RUNNER_TEMP")
if command -v uv > /dev/null; then uv venv -q --seed -p "${v%.x}" "$to"
else "python${v%.x}" -m venv "$to"; fi
echo "$to/bin" >> "$GITHUB_PATH"
"""
_NODE: Final = """\
v=${NODE_VERSION:-$(cat "${NODE_VERSION_FILE:-/dev/null}")}
v=${v#v} to=$RUNNER_TEMP/node
case $(node --version). in "v${v%.x}${v:+.}"*) ;;
  *) npm install --prefix "$to" "node@${v%/\\*}" ;;
esac
printf '%s\\n' "$to/node_modules/.bin" "$to/bin" >> "$GITHUB_PATH"
echo "npm_config_prefix=$to" >> "$GITHUB_ENV"
"""
_COMMIT: Final = """\
set -f
[ -n "$(git status --short -- $FILE_PATTERN)" ] || exit 0
git add -- $FILE_PATTERN
git -c user.name="$COMMIT_USER_NAME" -c user.email="$COMMIT_USER_EMAIL" \\
  commit -m "$COMMIT_MESSAGE" ${COMMIT_AUTHOR:+"--author=$COMMIT_AUTHOR"} $COMMIT_OPTIONS
git push $PUSH_OPTIONS origin HEAD
"""
_PUSH: Final = """\
[ "$FORCE" != true ] || set -- --force
git push --follow-tags --atomic "$@" origin "HEAD${BRANCH:+:$BRANCH}"
"""
_PUSHES: Final = "it pushes with the node's Git credentials, by default to the current branch"
_SCRIPTS: Final = {
    "actions/setup-python": _Action(
        "the job creates a virtual environment, for which the node needs uv or that Python",
        _PYTHON,
        {"python-version": ""},
        _OF_SETUP,
    ),
    "actions/setup-node": _Action(
        "the node needs Node.js, and npm installs the package `node` if the version differs",
        _NODE,
        {"node-version": "", "node-version-file": ""},
        _OF_SETUP,
    ),
    "stefanzweifel/git-auto-commit-action": _Action(
        _PUSHES,
        _COMMIT,
        {
            "commit_message": "Apply automatic changes",
            "file_pattern": ".",
            "commit_user_name": "github-actions[bot]",
            "commit_user_email": "github-actions[bot]@users.noreply.github.com",
            **dict.fromkeys(("commit_author", "commit_options", "push_options"), ""),
        },
        (),
    ),
    "ad-m/github-push-action": _Action(
        _PUSHES, _PUSH, {"branch": "", "force": ""}, ("github_token",)
    ),
}
_TOOLS: Final = {
    "actions/setup-dotnet": "dotnet",
    "actions/setup-go": "go",
    "actions/setup-java": "java",
    "astral-sh/setup-uv": "uv",
    "denoland/setup-deno": "deno",
    "oven-sh/setup-bun": "bun",
    "pnpm/action-setup": "pnpm",
    "r-lib/actions/setup-r": "Rscript",
}
_UPLOAD: Final = "actions/upload-artifact"
ACTIONS: Final[Keys] = {
    **{name: same(action.note) for name, action in _SCRIPTS.items()},
    **dict.fromkeys(_TOOLS, noted("the job uses the version that is installed on the node")),
    "actions/cache": noted("no files are restored from earlier runs"),
    _UPLOAD: same("the paths become `artifacts`, which are collected whenever the job ends"),
}


def _name_of(step: Mapping[str, Any]) -> str:
    return text_of(step.get("uses")).partition("@")[0].lower()


def replacement(made: Imported, about: str, step: Mapping[str, Any]) -> dict[str, Any]:
    """Return `run` and `env` for an action, or {} if it needs none. Raises NoEquivalentError."""
    name, given = _name_of(step), mapping(step.get("with"))
    if name not in ACTIONS:
        raise NoEquivalentError(f"uses {step['uses']}: replace this action with commands")
    if is_lost_upload(step):
        raise NoEquivalentError(f"uses {name}: list relative paths in `artifacts`")
    action = _SCRIPTS.get(name)
    if action and (unknown := given.keys() - {*action.inputs, *action.unused}):
        raise NoEquivalentError(f"uses {name}: with.{min(map(str, unknown))} has no equivalent")
    made.note(about, f"{name}: {ACTIONS[name].says}")
    if ignored := [str(key) for key in given if key not in (action.inputs if action else ["path"])]:
        made.note(about, f"{name}: ignored inputs: {', '.join(ignored)}")
    if action:
        inputs = {
            key.upper().replace("-", "_"): given.get(key, usual)
            for key, usual in action.inputs.items()
        }
        return {"run": action.script, "env": mapping(step.get("env")) | inputs}
    if tool := _TOOLS.get(name):
        return {"run": f"command -v {tool} || {{ echo 'install {tool} on the node' >&2; exit 1; }}"}
    return {}


def is_lost_upload(step: Mapping[str, Any]) -> bool:
    """Return whether a step uploads paths that `artifacts` can't express."""
    return _name_of(step) == _UPLOAD and not artifacts_of(step)


def may_upload_nothing(step: Mapping[str, Any]) -> bool:
    """Return whether a step succeeds on GitHub even if one of its paths has no file."""
    is_strict = mapping(step.get("with")).get("if-no-files-found") == "error"
    return len(artifacts_of(step)) > (1 if is_strict else 0)


def artifacts_of(step: Mapping[str, Any]) -> list[str]:
    """Return the paths that a step uploads, if `artifacts` can express them all."""
    text = text_of(mapping(step.get("with")).get("path")) if _name_of(step) == _UPLOAD else ""
    paths = [line.strip().removeprefix("./") for line in text.splitlines() if line.strip()]
    if any(path.startswith(("/", "~", "!", "..")) or "${" in path for path in paths):
        return []
    return [path.rstrip("/") or "." for path in paths]
