"""The part of `jobctl app deploy` that runs in the project's own Python, which can import the app.

python -m jobd.deploy_command [--pool=NAME] MODULE[:NAME] [--prune] [--now] [--advice TEXT]

TEXT is printed if an import fails. The project may have another release of JobD than jobctl, so
this module keeps its name.
"""

from __future__ import annotations

import os
import sys
import traceback
from importlib import import_module
from pathlib import Path
from typing import Final

from actors.errors import InvalidInput, InvalidSpec, JobdError
from actors.model.notice import Notice
from jobd.files.projects.project import code_folder
from jobd.functions.app import App
from jobd.functions.app_version import DeployOptions
from jobd.functions.failure import JobFailed
from jobd.functions.server import is_lone_server
from jobd.notices import reporting_to

_MISSING: Final = (
    "Error: a deploy imports your app on this machine, but {python} can't find {module}\n"
    "Run the command in your project's folder, in an active environment that has JobD and your "
    "packages. If only the nodes need a package, import it inside the function."
)


def deploy(target: str, *, prune: bool, now: bool, pool: str = "") -> None:
    """Deploy an `App`, or a backend in a module with Django's settings. Raises JobdError."""
    path, _, name = target.partition(":")
    sys.path[:0] = dict.fromkeys(map(str, (Path.cwd(), code_folder(Path.cwd()))))
    App._given_to_deploy = {"placement": {"pool": pool}} if pool else {}
    module = import_module(path.removesuffix(".py").replace("/", "."))
    if hasattr(module, "INSTALLED_APPS"):
        if pool:
            raise InvalidInput("a Django backend takes its pool from `placement` in its OPTIONS")
        import django

        os.environ["DJANGO_SETTINGS_MODULE"] = module.__name__
        django.setup()
        from jobd.django.deployment import deploy_backend

        deploy_backend(name or "default", DeployOptions(prune=prune, now=now))
        return
    apps = {key: each for key, each in vars(module).items() if type(each) is App}
    warm = [key for key, each in vars(module).items() if is_lone_server(each)]
    if name in warm or (warm and not apps):
        name = name if name in warm else warm[0]
        raise InvalidInput(
            f"{name} is a warm class that belongs to no jobd.App",
            remedy=f"Call `{name}.deploy(check=True)` in Python. Or declare the class with "
            "`@app.server` instead of `@jobd.server`, and deploy that app.",
        )
    if not (app := apps.get(name or (min(apps) if len(apps) == 1 else ""))):
        raise InvalidInput(
            f"{path} has no jobd.App named {name}" if name else f"{path} has {len(apps)} apps",
            remedy=f"Name an app as in `{path}:{min(apps, default='app')}`, or name the module of "
            "your Django settings.",
        )
    app._deploy(by_name=True, prune=prune, now=now)


def _print_warning(notice: Notice) -> None:
    sys.stderr.write(f"warning: {notice.line}\n")


if __name__ == "__main__":
    pool = sys.argv.pop(1).partition("=")[2] if sys.argv[1].startswith("--pool=") else ""
    prune, now = ("--prune" in sys.argv[2:], "--now" in sys.argv[2:])
    advice = sys.argv[-1:] if "--advice" in sys.argv[2:] else []
    try:
        with reporting_to(_print_warning):  # whatever the app's code does to `logging`
            deploy(sys.argv[1], prune=prune, now=now, pool=pool)
    except JobFailed as failed:
        adds_nothing = failed.remote_traceback.strip() in failed.message
        details = "" if adds_nothing else failed.remote_traceback
        sys.exit("\n".join([f"{details}Error: {failed.message}", *failed.__notes__[-1:]]))
    except InvalidSpec as error:
        places = (f"{each.path.removeprefix('$.')}: {each.message}" for each in error.problems)
        sys.exit("\n".join(["Error: the app is invalid", *places, error.remedy]).strip())
    except JobdError as error:
        sys.exit(f"Error: {error.message}\n{error.remedy}".strip())
    except ImportError as error:
        is_missing = isinstance(error, ModuleNotFoundError)
        traceback.print_exception(error, limit=-1 if is_missing else None)
        lines = [_MISSING.format(python=sys.executable, module=error.name)] if is_missing else []
        sys.exit("\n".join(lines + advice) or 1)
    except KeyboardInterrupt:
        sys.exit(130)
