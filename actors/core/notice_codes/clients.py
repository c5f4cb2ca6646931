"""The codes of the notices about a client's connection, a function's calls or a command."""

from __future__ import annotations

from typing import Final

CODES: Final[dict[str, str]] = {
    "actor_waits": ("An actor's job is still queued after five seconds, so its calls wait."),
    "autocommit_off": (
        "Django's autocommit is off, so a task is submitted before its transaction has committed."
    ),
    "backup_lacks_results": (
        "A backup lacks costly or kept results. It has only the artifacts and outputs that its "
        "node stores, and no folders or checkpoints."
    ),
    "bytes_as_base64": (
        "A function that you called by name returned bytes, and you didn't give the result's type."
    ),
    "cluster_on_hold": (
        "The cluster was restored from a backup, and starts no work until you release it."
    ),
    "cluster_unavailable": ("The Python client can't reach its cluster, and keeps trying."),
    "damaged_files": ("A backup has a file set whose contents are damaged."),
    "damaged_records": ("A node's replica of a stream has damaged records."),
    "fragile_cluster": (
        "After a change of its voters, the cluster tolerates fewer failures than you may expect."
    ),
    "group_beyond_end": (
        "A group's offset is beyond the end of its partition, so the group skips new records."
    ),
    "history_unavailable": (
        "The history didn't respond, so a list may lack finished jobs or runs."
    ),
    "incomplete_audit": (
        "A node didn't respond, so the list of a token's changes may be incomplete."
    ),
    "incomplete_comparison": ("A comparison lacks some jobs, metrics or outputs."),
    "incomplete_dataset": (
        "A dataset was made from a fan-out in which some tasks have no artifacts."
    ),
    "incomplete_log": ("Lines of a job's log are lost, or can't be read at the moment."),
    "left_by_clone": (
        "Another clone has applied definitions that your files don't contain. `--prune` refuses "
        "to delete them, because your clone may be outdated."
    ),
    "left_records": (
        "You have deleted or moved a stream trigger, or deleted its topic, but some records were "
        "unprocessed."
    ),
    "log_expired": ("The log that you asked for is older than the retention period."),
    "lost_membership": (
        "A consumer was silent for too long, so its group may deliver its records again."
    ),
    "mistaken_program": (
        "The job's program looks like a command of `jobctl`, or like a container image."
    ),
    "mixed_time_zone_data": (
        "Nodes have different releases of the time zone data, so they may disagree about a "
        "schedule's times."
    ),
    "newer_job_unfinished": (
        "You resumed by name while a newer job of that name was still unfinished."
    ),
    "newer_than_backup": ("A worker that you adopt has records that the restored backup lacks."),
    "no_majority": (
        "The node that responds can't reach a majority of the voters, so its responses may be out "
        "of date."
    ),
    "node_too_old": (
        "The node is more than one release behind your client, so commands may fail or ignore "
        "what you ask for. You can still back it up and upgrade it."
    ),
    "other_secret_key": (
        "A Django task runs with another `SECRET_KEY` than the site that enqueued it."
    ),
    "records_removed": (
        "A stream's retention removed records before your group or your script had read them. "
        "`jobd.streams.read` then throws, unless the job ignores this code."
    ),
    "redirected_terminal": (
        "You redirected the output of a command that has a terminal in its job."
    ),
    "server_unavailable": (
        "A call to a warm class waits, because its server is busy or unavailable."
    ),
    "still_needed": ("Other definitions still name the object that you have deleted."),
    "unencrypted_token": ("Your token travels over the network without TLS."),
    "unsearched_folders": (
        "A folder has too many subfolders for `apply` to look for further specs in them."
    ),
    "unshared_actors": (
        "`jobd repl` can't register your named actors, so only the prompt can call them."
    ),
    "volumes_stay_behind": (
        "You moved a job to another node, which has its own data in the job's volumes."
    ),
}
