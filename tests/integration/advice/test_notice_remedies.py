"""Each warning whose remedy has a command or a setting has a test that follows that remedy.

The cases are the tests `test_CODE` in `CASE_FILES`. The tables account for the other codes.
"""

from __future__ import annotations

import ast
import re
from collections import Counter
from pathlib import Path

import pytest

from actors.core.notice_codes import CODES
from tests.docs.pages import ROOT

CASE_FILES = ("test_spec_remedies.py", "test_client_remedies.py", "test_job_remedies.py")
COMMAND_OR_SETTING = re.compile(r"`|(?<!\w)--?[a-zA-Z]|\bjobctl\b|\$[A-Z]")

# These tests need a container engine, several nodes or another costly scene.
FOLLOWED_ELSEWHERE = {
    "backup_lacks_results": "integration/job_files/test_worker_results.py::"
    "test_a_backup_names_a_kept_output_until_an_evacuation_brings_it",
    "bytes_as_base64": "integration/python/test_deployed.py::"
    "test_a_result_has_one_form_at_any_size",
    "damaged_records": "integration/consumers/test_damage.py::"
    "test_damage_that_stops_compaction_is_shown",
    "doubtful_sign_ins": "integration/access/test_single_sign_on.py::"
    "test_a_doubtful_sign_in_keeps_its_access_until_it_is_revoked",
    "files_left_in_container": "integration/containers/test_like_docker_cp.py::"
    "test_containerd_keeps_the_files_that_follow_its_advice",
    "files_left_in_pool": "integration/ray_gateway/test_gateway.py::"
    "test_a_low_disk_takes_the_artifacts_and_the_small_files",
    "fresh_start": "cluster/test_moves.py::test_a_job_survives_its_machine_and_a_damaged_copy",
    "killed_for_neighbor": "environments/ray/test_memory.py::"
    "test_the_advised_policy_spares_the_neighbor",
    "left_by_clone": "unit/cli/test_apply_clones.py::"
    "test_they_are_named_until_the_printed_line_has_deleted_them",
    "lost_membership": "integration/groups/test_consumers.py::"
    "test_a_longer_timeout_outlasts_a_freeze",
    "mixed_datasets": "unit/jobs/test_child_inputs.py::"
    "test_descendants_get_the_contents_that_the_function_lists_or_it_gets_a_warning",
    "moved_tag": "integration/containers/test_image_tags.py::"
    "test_a_digest_keeps_the_code_of_a_queued_job",
    "actor_waits": "integration/remote/test_jobs.py::test_an_actor_that_stays_queued_says_why",
    "idle_actor": "integration/remote/test_job_life.py::"
    "test_an_idle_actor_says_once_that_other_work_waits_for_its_gpu",
    "node_too_old": "environments/upgrade/test_skipping.py::"
    "test_the_printed_steps_lead_to_this_release",
    "not_kept_for_resume": "integration/containers/test_builds.py::"
    "test_a_job_that_starts_in_the_root_keeps_its_saves_as_advised",
    "other_secret_key": "integration/python/test_deployed.py::"
    "test_a_django_site_needs_only_a_narrow_token",
    "outdated_image": "integration/containers/test_image_tags.py::"
    "test_with_pull_missing_a_newer_latest_only_gets_a_warning",
    "path_not_in_pod": "unit/cli/test_pool_refusals.py::"
    "test_a_command_that_names_this_folder_is_refused_for_a_pod",
    "private_files_left_out": "unit/rules/test_client_notices.py::"
    "test_an_ordinary_sending_states_its_facts_without_a_warning",
    "ray_driver_holds_gpu": "environments/ray/test_twins.py::"
    "test_the_script_of_the_guide_uses_the_whole_cluster",
    "process_out_of_memory": "integration/supervisor/test_trees.py::"
    "test_out_of_memory_is_told_from_a_kill",
    "redirected_terminal": "integration/tunnels/test_shells.py::"
    "test_a_terminal_with_redirected_output_gets_a_warning",
    "resumed_as_other_user": "integration/containers/test_builds.py::"
    "test_a_resume_as_another_user_gets_a_warning_whose_remedy_works",
    "server_unavailable": "integration/gpu/test_classes.py::"
    "test_a_map_and_a_job_wait_through_a_pause_and_other_calls_do_not",
    "node_branch": "unit/javascript/test_stored_process.py::"
    "test_a_branch_for_node_fails_with_the_key_that_avoids_it",
    "text_as_code": "unit/pipelines/test_inserted_text.py::"
    "test_free_text_is_refused_in_code_unless_you_mean_it",
    "unclear_entry": "unit/javascript/test_entry.py::"
    "test_a_job_fails_if_it_leaves_unclear_whether_jobd_should_call_its_entry",
    "undecoded_response": "unit/javascript/test_http.py::test_reading_a_binary_body_as_text_fails",
    "unencrypted_token": "integration/access/test_login.py::"
    "test_a_token_in_clear_to_another_machine_gets_one_warning",
    "unfinished_work": "integration/node/test_scripts.py::"
    "test_a_correct_program_has_no_unfinished_work",
    "unkept_cache": "integration/containers/test_kept_writes.py::"
    "test_the_advised_volume_saves_the_download",
    "unpulled_image": "environments/kubernetes/test_twins.py::test_an_imported_image",
    "unsearched_folders": "unit/cli/test_apply_repository.py::"
    "test_subfolders_that_are_too_large_to_search_lose_no_definition",
    "unused_gpu": "integration/gpu/test_use.py::"
    "test_jobctl_warns_about_a_job_that_does_not_use_its_gpu",
    "written_to_old_path": "integration/job_files/test_old_paths.py::"
    "test_each_run_keeps_its_own_files_at_the_old_path",
}

# The remedy is in plain words, such as "give a later time".
WITHOUT_COMMAND = [
    "autocommit_off",
    "broken_registration",
    "builds_not_locked",
    "bundler_warning",
    "changed_constant",
    "changed_dataset",
    "cluster_on_hold",
    "damaged_files",
    "doubtful_registration",
    "download_conflict",
    "earlier_run_failed",
    "failed_download",
    "file_not_downloaded",
    "finished_registration",
    "group_beyond_end",
    "hidden_sent_files",
    "history_unavailable",
    "ignored_fetch_option",
    "ignored_locale",
    "impossible_filter",
    "incomplete_dataset",
    "incomplete_download",
    "large_settings",
    "link_not_created",
    "link_target_not_downloaded",
    "lossy_json",
    "mismatched_types",
    "mixed_time_zone_data",
    "module_not_from_git",
    "newer_than_backup",
    "no_majority",
    "nonstandard_call",
    "other",
    "outdated_code",
    "partial_copy",
    "past_time",
    "pattern_in_filter",
    "records_removed",
    "regenerated_attribute",
    "relative_volume",
    "replaced_image",
    "replaced_work",
    "result_not_json",
    "retroactive_filter",
    "rounded_integer",
    "secrets_in_container",
    "skipped_links",
    "still_needed",
    "syntax_error",
    "task_files_deleted",
    "unchecked_version",
    "uncollectable_artifact",
    "uncopied_checkpoint",
    "unmatched_artifacts",
    "unset_fields_become_set",
    "unshared_actors",
    "unshared_worker",
    "unusable_provider",
    "unwritten_artifacts",
    "uv_setting_not_followed",
    "volumes_stay_behind",
    "windows_line_endings",
    "workspace_path_changed",
]

# No test follows these remedies yet. Add no code here: this list may only shrink.
NOT_YET_FOLLOWED = [
    "memory_not_enforced",  # its remedy changes the kernel's command line, and needs a reboot
]


def codes_with_cases():
    texts = (Path(__file__).with_name(name).read_text() for name in CASE_FILES)
    names = re.findall(r"^def test_(\w+)", "".join(texts), re.MULTILINE)
    return {name.partition("__")[0] for name in names}


@pytest.mark.quick
def test_each_code_has_a_case_or_a_remedy_without_a_command():
    listed = Counter(
        [*codes_with_cases(), *FOLLOWED_ELSEWHERE, *WITHOUT_COMMAND, *NOT_YET_FOLLOWED]
    )
    new = sorted(CODES - listed.keys())
    assert not new, (
        f"Nothing follows the remedies of {new}. Add test_CODE to {' or '.join(CASE_FILES)} in "
        "tests/integration/advice. If a remedy has no command and no setting, add its code to "
        "WITHOUT_COMMAND in test_notice_remedies.py there."
    )
    stale = [code for code, times in listed.items() if times > 1 or code not in CODES]
    assert not stale, f"Remove {stale} from tests/integration/advice/test_notice_remedies.py."


@pytest.mark.quick
def test_the_named_tests_exist():
    for code, test in FOLLOWED_ELSEWHERE.items():
        path, name = test.split("::")
        assert f"def {name}(" in (ROOT / "tests" / path).read_text(), (
            f"Correct the test of {code} in tests/integration/advice/test_notice_remedies.py."
        )


def written_remedies(source):
    """Yield the code of each `Notice(...)`, with its remedy or the last value of that variable."""
    nodes = list(ast.walk(ast.parse(source)))
    assigned = sorted(
        (node.lineno, ast.unparse(node.targets[0]), ast.unparse(node.value))
        for node in nodes
        if isinstance(node, ast.Assign)
    )
    for node in nodes:
        match node:
            case ast.Call(ast.Name("Notice"), [ast.Constant(code), _, remedy]):
                text = ast.unparse(remedy)
                values = [it for line, name, it in assigned if name == text and line < node.lineno]
                yield code, values[-1] if values else text


def test_a_remedy_in_plain_words_has_not_gained_a_command():
    paths = [path for package in ("actors", "jobd") for path in (ROOT / package).rglob("*.py")]
    sources = (text for path in paths if "Notice(" in (text := path.read_text()))
    found = {
        code: remedy
        for source in sources
        for code, remedy in written_remedies(source)
        if code in WITHOUT_COMMAND and COMMAND_OR_SETTING.search(re.sub(r"\{.*?\}", "", remedy))
    }
    assert not found, f"Give these codes a case in {CASE_FILES}: {found}"
