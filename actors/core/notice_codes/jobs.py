"""The codes of the notices that a node derives from the records of a job or a run."""

from __future__ import annotations

from typing import Final

CODES: Final[dict[str, str]] = {
    "empty_output": (
        "A step or a run uses an output that nobody wrote. It fails, unless it ignores this code."
    ),
    "failed_download": "A job didn't succeed, and the files of `--get` couldn't be downloaded.",
    "fresh_start": (
        "An attempt started without the job's latest checkpoint, so it repeats some work."
    ),
    "idle_actor": "An idle actor keeps a GPU for which other work has waited ten minutes.",
    "malformed_date": (
        "An input isn't a date of its schema's `format`. It is refused, unless this is ignored."
    ),
    "mismatched_types": (
        "A step's `if` compares two types. The step fails, unless it ignores this or one is null."
    ),
    "missed_event": (
        "A step that waits for an event has passed events that it couldn't take or examine."
    ),
    "missing_value": (
        "An `if` or a longer text uses null. The text fails its step, unless this is ignored."
    ),
    "mixed_datasets": (
        "A dataset changed while a durable function ran, so its children got different contents."
    ),
    "moved_environment": (
        "A resumed job's folder has a new path, and its virtual environment still names the "
        "former path."
    ),
    "moved_tag": "The image's tag got another image between the job's submission and its start.",
    "other": "An earlier release has stored a warning without a code.",
    "outdated_image": (
        "The job ran the node's copy of a `latest` image, although the registry has a newer image."
    ),
    "replaced_image": "A definition's image was gone, and the pull or the build gave another one.",
    "skipped_links": "Symbolic links among the artifacts were not uploaded to the bucket.",
    "started_over": (
        "The numbered epochs or steps of a restarted attempt have "
        "[returned to their beginning](curves.md#starting-over), so it repeats its work and may "
        "overwrite its checkpoint."
    ),
    "stranded_artifacts": (
        "An attempt that failed or was lost wrote artifacts that the job's artifacts lack."
    ),
    "truncated_output": (
        "The job wrote several JSON documents to `$JOBD_OUTPUT`. It fails, unless it ignores this."
    ),
    "uncopied_checkpoint": (
        "The job has `checkpoint.copy_every`, but its latest saves have no copy on another node."
    ),
    "unkept_cache": (
        "A container filled a large [cache](files.md#kept-folders) outside its volumes, so each "
        "run downloads those files again."
    ),
    "unmatched_artifacts": (
        "A path of `artifacts` or `--get` matched no file. The job fails, unless it ignores this "
        "code."
    ),
    "unmoved_checkpoint": (
        "The job's checkpoint can't move to another node, so the job waits for the node that has "
        "it."
    ),
    "unsaved_interruptions": (
        "The job keeps being interrupted before it saves, so it makes no progress."
    ),
    "unused_gpu": "The job held a GPU without using it, so it has probably run on the CPU.",
    "unwritten_artifacts": "The job's artifacts contain only the files that you sent.",
    "written_to_old_path": (
        "While the job ran, files were written to the [path of an earlier "
        "run](job-runtime.md#paths-of-earlier-runs). The job's folder has them too."
    ),
}
