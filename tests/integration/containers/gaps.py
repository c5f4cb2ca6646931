"""The container tests that an engine can't pass, and why. Docker passes all of them.

The guide on containers describes each difference that users can notice.
"""

from __future__ import annotations

import resource

_DOCKER_HOOK = "has no use for the double of NVIDIA's hook"
_OUTLIVES = "leaves its containers running when it stops"
_SEES_ENDS = "never misses the end of a container"

# By the name of a test, of one of its cases, or of its file.
GAPS = {
    "docker": {},
    "unstable": {},
    "podman": {
        "test_gpu_trial.py": _DOCKER_HOOK,
        "test_gpus.py": _DOCKER_HOOK,
        "test_an_output_that_is_not_a_file_fails_the_job[loop]": "takes it for a missing file",
        "test_a_container_builds_an_image_where_its_operator_lets_it": "has no BuildKit",
        "test_the_build_cache_is_deleted_only_by_name": "has no BuildKit",
        "test_the_cache_of_builds_goes_before_any_log": "has no BuildKit",
        "test_exit_code_255_counts_if_the_engine_saw_the_end": _SEES_ENDS,
        "test_a_container_that_its_engine_has_ended_is_lost_or_requeued": _OUTLIVES,
    },
    "containerd": {
        "test_gpu_trial.py": _DOCKER_HOOK,
        "test_gpus.py": _DOCKER_HOOK,
        "test_builds.py": "builds no images",
        "test_the_cache_of_builds_goes_before_any_log": "builds no images",
        "test_like_docker.py": "can neither build nor read an image",
        "test_shells.py": "has no shells",
        "test_private_files_are_downloaded_and_resumed": "can't read files for the node",
        "test_the_files_of_another_user_move_and_stay_writable[False]": "can't read for the node",
        "test_private_files_move_and_stay_writable": "can't copy a directory of the image",
        "test_disk_contents.py": "has no build cache, and its containers aren't measured",
        "test_an_output_that_is_not_a_file_fails_the_job[loop]": "mounts /jobd, which so stays",
        "test_a_container_builds_an_image_where_its_operator_lets_it": "lacks Docker's API",
        "test_exit_code_255_counts_if_the_engine_saw_the_end": _SEES_ENDS,
        "test_a_container_that_its_engine_has_ended_is_lost_or_requeued": _OUTLIVES,
        "test_limits_and_no_network_hold_inside": "has no ulimits, and no `network: none`",
        "test_a_forgotten_attempt_makes_way_and_keeps_its_files": "lacks Docker's API",
        "test_ulimits_hold_inside": "has no ulimits",
        "test_a_port_that_is_not_published_is_not_the_jobs": "has no `network: none`",
        "test_a_tmpfs_has_its_size_and_is_open_to_any_user": "has no tmpfs",
        "test_a_tmpfs_gets_no_copy_of_the_data": "has no tmpfs",
        "test_containers_of_a_network_find_each_other": "has no named networks",
        "test_an_absolute_target_is_open_to_any_user": "can't change a folder of the image",
        "test_a_pause_is_noticed": "doesn't report pauses",
        "test_output_with_secrets_is_not_kept_and_the_gap_is_marked": "keeps it, in memory",
        "test_a_volume_goes_whose_labels_an_engine_forgot_as_it_stopped": "has no volumes",
    },
}

for _engine in ("podman", "containerd"):
    GAPS[_engine] |= dict.fromkeys(
        (
            "test_a_tag_that_moves_to_an_older_image_is_noticed",
            "test_a_job_that_you_start_by_hand_pulls_a_newer_latest",
            "test_the_image_of_saved_work_is_pulled_for_no_job",
            "test_with_pull_missing_a_newer_latest_only_gets_a_warning",
            "test_a_silent_registry_fails_no_job_and_a_schedule_asks_only_once",
        ),
        "can't ask a registry without pulling, and doesn't say when it has tagged an image",
    )

if 0 < resource.getrlimit(resource.RLIMIT_NOFILE)[1] < 2**20:
    GAPS["podman"] |= dict.fromkeys(
        ("test_limits_and_no_network_hold_inside", "test_ulimits_hold_inside"),
        "raises the other ulimits above the limits of this machine if a job sets one",
    )
