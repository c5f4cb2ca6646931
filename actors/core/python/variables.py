"""The names by which a job's spec tells its interpreter how to load and call its function."""

from __future__ import annotations

from typing import Final

CONVERT: Final = "JOBD_CONVERT"  # a variable that is set for a job with `convert`
PROJECT: Final = "JOBD_PROJECT"  # a variable with NAME==VERSION, either of which may be empty
HASHES: Final = "JOBD_HASHES"  # a variable with a file of hashed pins, named after its contents
PYLOCK: Final = "JOBD_PYLOCK"  # likewise, with a `pylock.toml`
CONSTRAINTS: Final = "JOBD_CONSTRAINTS"  # likewise, with the constraints of a `requirements.txt`
REQUIREMENTS: Final = "JOBD_REQUIREMENTS"  # likewise, with its lines that no key can express
SETTINGS: Final = "JOBD_UV_SETTINGS"  # likewise; see `install_settings.py`
# The installer copies the files of those variables into the environment, where uv runs.
INSTALLER_FILES: Final = {
    HASHES: "hashes.txt",
    PYLOCK: "pylock.toml",
    CONSTRAINTS: "constraints.txt",
    REQUIREMENTS: "requirements.txt",
    SETTINGS: "settings.json",
}
PROJECT_PYTHON: Final = "JOBD_PROJECT_PYTHON"  # a variable with the sender's version, such as 3.12
PROJECT_ORIGIN: Final = "JOBD_ORIGIN_ID"  # a variable by which a node recognizes a project
# The installer's variables with a specifier to try first, the names of the environments whose
# versions it should keep, and a digest of the variables that shape its builds, with their names.
PREFERRED_PYTHON: Final = "JOBD_PREFERRED_PYTHON"
PREVIOUS_ENVIRONMENTS: Final = "JOBD_PREVIOUS_ENVIRONMENTS"
BUILD_VARIANT: Final = "JOBD_BUILD_VARIANT"
BUILD_RECORD: Final = "built-with"  # an environment's file with that value, if it has source builds
PROJECT_CHOICES: Final = "JOBD_PROJECT_CHOICES"  # a variable with uv's --extra and --group options
FROM_PROJECT: Final = "JOBD_FROM_PROJECT"  # a variable that marks the values from `project`
LOCAL_PROJECTS: Final = "JOBD_LOCAL_PROJECTS"  # a variable of a command; see `local_projects.py`
WITH_CLIENT: Final = "JOBD_WITH_CLIENT"  # a variable that is set if its project requires JobD
PROJECT_FOLDER: Final = "JOBD_PROJECT_FOLDER"  # the installer's variable with its working directory
OUTER_PROJECTS: Final = ".jobd-projects"  # the folder for local projects from outside its project
NO_TOKEN: Final = "none"  # noqa: S105 - without any, a client would look for the admin token
OWN_PACKAGE: Final = ".jobd-package"  # the folder for a package that the job may have already
CALLER_PACKAGES: Final = "jobd-caller"  # an environment's folder with packages for `get_server`
METHODS: Final = "JOBD_METHODS"  # a variable with the `methods` of a warm class, as JSON
MARK_UNSET: Final = "JOBD_MARK_UNSET"  # a variable by which a caller asks for marked results
SETUP: Final = "JOBD_SETUP"  # a variable with the `setup` of a job
AROUND: Final = "JOBD_AROUND"  # a variable with the `around` of a job
RETRY_FOR: Final = "JOBD_RETRY_FOR"  # a variable with the names in `retry_for`, between spaces
PROJECT_ROOT: Final = "JOBD_PROJECT_ROOT"  # a variable with a subfolder to import modules from
DEPLOYED: Final = "JOBD_DEPLOYED"  # a variable that is set in a call by name
DEPLOYER_PYTHON: Final = "JOBD_DEPLOYER_PYTHON"  # a variable of a check, with a version like 3.13
APP_SETTINGS: Final = "JOBD_APP_SETTINGS"  # a variable with the settings of a stored version
APP_ENTRY: Final = "JOBD_APP_ENTRY"  # a variable with the MODULE:NAME that an app's job is running
ENV_FILE: Final = "JOBD_ENV_FILE"  # a variable with the names of env files and of their variables
WORKER: Final = "JOBD_REUSED_WORKER"  # a variable with the folder of a reused worker
ARGUMENT_FILES: Final = ".jobd-arguments"  # the target of the files with a call's large arguments
ARGUMENTS: Final = "JOBD_ARGUMENT_FILES"  # a variable with the folder to which they have moved
RESULT_FILES: Final = ".jobd-result"  # the folder among the artifacts with a result's large values
RESULTS: Final = "JOBD_RESULT_FILES"  # a variable with the folder from which the node collects them
SMALL_OUTPUT: Final = "JOBD_SMALL_OUTPUT"  # a variable that moves large plain JSON there too
REMOTE_MODULE: Final = "jobd_remote.py"  # of all actors and remote functions
ACTOR_SOCKET: Final = "actor.sock"  # beside the output file of an actor's job
ACTOR_IDLE: Final = "actor.idle"  # beside that socket; it is created when the actor becomes idle
GUARDED_FILES: Final = ".jobd-guarded"  # a file that a call's process takes (`guarded_files.py`)
# The variables that a client puts into a spec by itself, for a project, an env file or a function.
ADDED_BY_CLIENT: Final = frozenset(
    (
        *INSTALLER_FILES,
        *(PROJECT, PROJECT_CHOICES, PROJECT_PYTHON, PROJECT_ROOT, FROM_PROJECT, LOCAL_PROJECTS),
        *(WITH_CLIENT, ENV_FILE, CONVERT, METHODS, MARK_UNSET, SETUP, AROUND, RETRY_FOR),
        *(SMALL_OUTPUT, DEPLOYED, DEPLOYER_PYTHON, APP_SETTINGS, APP_ENTRY),
    )
)
