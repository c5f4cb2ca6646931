"""The codes of the notices about the files and the project that a client sends."""

from __future__ import annotations

from typing import Final

CODES: Final[dict[str, str]] = {
    "builds_not_locked": (
        "The job gets the versions in your lock file, but not necessarily the same builds."
    ),
    "bundler_warning": (
        "The bundler doubts a line of your JavaScript or of a package that it imports."
    ),
    "connection_in_env_file": (
        "An env file sets a variable such as `JOBD_URL` or `JOBD_TOKEN`. It is left out, because "
        "the job has [its own node and token](python.md#child-jobs)."
    ),
    "credentials_not_sent": (
        "A login, a token or a password in uv's settings stays on your machine."
    ),
    "dependency_not_installed": (
        "The job may lack packages that a local project or one of its extras requires."
    ),
    "edited_files": (
        "A start or a retry runs the stored copy of files that you have changed since this machine "
        "sent them. A resume asks you instead, unless it ignores this code."
    ),
    "extras_not_chosen": (
        "The project has extras that exclude each other, and the job has chosen none."
    ),
    "file_times_lost": (
        "You sent a Makefile, but the cluster couldn't store the modification times of the files."
    ),
    "files_not_sent": ("A job's command names a file of your machine that the job doesn't get."),
    "index_hides_versions": (
        "A package on `UV_INDEX` hides its newer versions on the default index."
    ),
    "index_not_used": (
        "The job doesn't use a package index that your project or the job's variables name."
    ),
    "link_target_not_sent": ("A symbolic link is sent without the file to which it leads."),
    "local_source_not_followed": (
        "A package comes from another place in the job than it does on your machine."
    ),
    "missing_output_folder": (
        "A job's script names a file in a [subfolder](files.md#output-folders-and-earlier-results) "
        "that stays on your machine, and doesn't seem to create it."
    ),
    "module_not_from_git": (
        "The job gets its files from Git, but its module comes from your machine."
    ),
    "module_not_sent": ("A function's jobs lack a module or a package that your process has."),
    "only_src_sent": (
        "A Python job of a project with a `src` folder gets none of the files outside that folder."
    ),
    "outdated_code": (
        "A module has changed since your process imported it, so jobs get the version that your "
        "process runs."
    ),
    "program_not_sent": ("The job's program is outside the spec's folder, so it isn't sent."),
    "python_version_not_followed": (
        "`.python-version` asks for a kind of Python that nodes don't install."
    ),
    "resume_keeps_python": (
        "Your project has moved to another version of Python, but a resumed job keeps its version."
    ),
    "unreadable_git_index": (
        "Neither Git nor JobD can read a repository's index, so tracked files that match an "
        "ignore rule are left out."
    ),
    "uv_setting_not_followed": ("Your project has a setting for uv that nodes don't apply."),
    "volume_named_like_folder": (
        "A container's volume has the name of a local folder, but it is a named volume of the node."
    ),
    "volume_on_other_machine": (
        "A volume has a path of your machine, but the job mounts that path on its node."
    ),
    "private_files_left_out": (
        "The Python client left files such as `.env` out of a folder, so the job lacks their "
        "settings."
    ),
}
