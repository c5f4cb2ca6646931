"""Where only you can know whose file a run should get, it doesn't start without your answer."""

from __future__ import annotations

import pytest

from actors.errors import Conflict, InvalidInput
from jobd.files.answers import Answers, Question, Unanswered, by_path
from jobd.files.workspaces.local_workspace import LocalWorkspace
from tests.support.tables import table
from tests.unit.files.workspace_pair import (
    DOWNLOADED,
    IGNORED_OUT,
    SENT_DATA,
    TWO_MODELS,
    files_of,
    pair,
    set_aside_in,
)

__all__ = ["pair"]

BOTH_CHANGED = "run; job out/w=1; get r1; run; job out/w=2; you out/w=3"

# The story, the question, the workspace's files, and its files and set-aside files after `mine`.
QUESTIONS = {
    "a renamed download": (
        "run; job out/w=1; get r1; you out/w= out/old=1",
        "deleted or renamed out/w,",
        "out/old=1 out/w=1",
        "out/old=1",
        "out/w=1",
    ),
    "an ignored one that you have edited before": (
        f"{IGNORED_OUT}; run; job out/w=1; get r1; you out/w=2; run; you out/w=",
        "deleted or renamed out/w,",
        "out/w=2",
        "out/",
        "out/w=1 out/w=2",
    ),
    "a whole folder, with the files that you never downloaded": (
        f"{DOWNLOADED}; run; job out/later=2; you out=",
        "deleted or renamed out,",
        "out/d/a=1 out/later=2 out/w=1",
        "",
        "out/d/a=1 out/later=2 out/w=1",
    ),
    "but no more than you have downloaded": (
        "run; job out/w=1 out/other=1; get r1 out/w; you out=",
        "deleted or renamed out/w,",
        "out/other=1 out/w=1",
        "out/other=1",
        "out/w=1",
    ),
    "a deleted download in a folder that you send": (
        "you out/m=1; run; job out/w=1; get r1; you out/w=",
        "deleted or renamed out/w,",
        "out/m=1 out/w=1",
        "out/m=1",
        "out/w=1",
    ),
    "ignored data": (
        f"{SENT_DATA}; you data/a=",
        "deleted or renamed data/a,",
        "data/a=1 data/b=1",
        "data/b=1",
        "data/a=1",
    ),
    "all of it": (
        "you .gitignore=data/ data/a=1; run data; you data=",
        "deleted or renamed data,",
        "data/a=1",
        "",
        "data/a=1",
    ),
    "even with its ignore file": (
        "you data/.gitignore=a data/a=1; run data/a; you data=",
        "deleted or renamed data/a,",
        "data/a=1",
        "",
        "data/a=1",
    ),
    "a file that you ignore and delete at once": (
        "you a=1; run; you .gitignore=a a=",
        "deleted or renamed a,",
        "a=1",
        "",
        "a=1",
    ),
    "credentials": ("you k.pem=1; run k.pem; you k.pem=", "k.pem", "k.pem=1", "", "k.pem=1"),
    "a file in a folder from elsewhere": (
        "you ../lib/a=1 ../lib/b=1; run ../lib; you ../lib/a=",
        "deleted or renamed lib/a,",
        "lib/a=1 lib/b=1",
        "lib/b=1",
        "lib/a=1",
    ),
    "or all of that folder": (
        "you ../lib/a=1; run ../lib; you ../lib=",
        "renamed lib,",
        "lib/a=1",
        "",
        "lib/a=1",
    ),
    "an older run's download": (
        f"{TWO_MODELS}; get r1",
        "another version of out/w than",
        "out/same=s out/w=2",
        "out/same=s out/w=1",
        "out/w=2",
    ),
    "an ignored one that you had already": (
        f"{IGNORED_OUT}; run; job out/w=1; get r1; run; job out/w=2; get r1",
        "another version of out/w than",
        "out/w=2",
        "out/w=1",
        "out/w=2",
    ),
    "the same one for the second time": (
        "run; job out/w=1; run; job out/w=2; get r1; run mine; job out/w=3; get r1",
        "another version of out/w than",
        "out/w=3",
        "out/w=1",
        "out/w=2 out/w=3",
    ),
    "with the files that a later run has deleted": (
        "run; job out/w=1 out/old=1; run; job out/w=2 out/old=; get r1",
        "another version of out/w than",
        "out/w=2",
        "out/old=1 out/w=1",
        "out/w=2",
    ),
    "one from before your edit": (
        "run; job out/w=1; get r1; you out/w=2; run; get r1 --force",
        "another version of out/w than",
        "out/w=2",
        "out/w=1",
        "out/w=1",
    ),
    "an older link": (
        "run; job out/l->a; run; job out/l->b; get r1",
        "another version of out/l than",
        "out/l->b",
        "out/l->a",
        "out/l->b",
    ),
    "a foreign download": (
        "run; job out/w=1; get x out/w=x",
        "another version of out/w than",
        "out/w=1",
        "out/w=x",
        "out/w=1",
    ),
    "both have changed it": (
        BOTH_CHANGED,
        "both you and a later run have changed out/w",
        "out/w=2",
        "out/w=3",
        "out/w=2",
    ),
    "a run has changed your earlier edit": (
        "run; job out/w=1; get r1; you out/w=2; run; job out/w=3; run; you out/w=4",
        "both you and a later run have changed out/w",
        "out/w=3",
        "out/w=4",
        "out/w=1 out/w=3",
    ),
}


@table(QUESTIONS)
def test_without_an_answer_nothing_is_sent(story, question, theirs, mine, aside, pair):
    for _ in range(2):
        assert question in pair.play(f"{story}; run" if not pair.refusal else "run").refusal
        assert not pair.read


@pytest.mark.parametrize("answering", ["run", "lost"])
@table(QUESTIONS)
def test_your_version_holds(story, question, theirs, mine, aside, answering, pair):
    assert not pair.play(f"{story}; {answering} mine; run").refusal
    assert (files_of(pair.theirs), set_aside_in(pair.theirs)) == (mine, aside)
    later = files_of(pair.play("job out/w=later data/a=later").theirs)
    assert files_of(pair.play("run; run").theirs) == later and not pair.refusal


@pytest.mark.parametrize("answering", ["run", "lost"])
@table(QUESTIONS)
def test_the_version_of_the_workspace_holds(story, question, theirs, mine, aside, answering, pair):
    assert not pair.play(f"{story}; {answering} theirs; run; run").refusal
    assert files_of(pair.theirs) == theirs and not pair.notices


@table(QUESTIONS)
def test_you_can_try_the_other_answer(story, question, theirs, mine, aside, pair):
    assert files_of(pair.play(f"{story}; lost mine; run theirs").theirs).endswith(theirs)
    assert not pair.play("run mine").refusal
    found = files_of(pair.theirs).removesuffix("data/")  # the first answer has kept that folder
    assert (found, set_aside_in(pair.theirs)) == (mine, aside)


def test_the_workspace_s_version_wins_even_under_a_named_path(pair):
    assert (
        files_of(pair.play(f"{SENT_DATA}; you data/a=; run data theirs").theirs)
        == "data/a=1 data/b=1"
    )


def test_only_an_answer_for_its_path_changes_an_older_answer(pair):
    pair.play(f"{SENT_DATA}; job out/w=1; get r1; you data=; run theirs; you out=")
    assert files_of(pair.play("run mine; run mine").theirs) == "data/a=1 data/b=1"
    assert not files_of(pair.play("run mine:data").theirs)


def test_a_question_names_its_paths_from_the_current_folder(pair, monkeypatch):
    monkeypatch.chdir(pair.mine.parent)
    assert "renamed mine/out/w," in pair.play(f"{DOWNLOADED}; you out/w=; run").refusal


def test_a_node_of_the_previous_release_deletes_only_under_a_named_path(pair):
    pair.play(f"{SENT_DATA}; you data/a=").is_upgraded = False
    with pytest.raises(Conflict, match="once all nodes are upgraded"):
        pair.play("run mine")
    assert not pair.play("lost theirs").refusal
    pair.play("you data/b=; run data")
    assert LocalWorkspace(pair.mine).belongings.gone == ["data/b"]


NO_DOUBTS = {
    "a download that lags": "run; job out/w=1; get r1; run; job out/w=2; run",
    "even if you send it": "run; job out/w=1; get r1; run; job out/w=2; run out",
    "or a queued run rewrites it": "run; job out/w=1; run; get r1; job out/w=2; run",
    "an older run's file that is the same": "run; job out/w=1; run; job out/w=1; get r1; run",
    "an equal link": "run; job out/l->a; run; job out/l->a; get r1; run",
    "a run that copies the older version": f"{TWO_MODELS}; get r1; run r1; run",
    "the newer download after the older": f"{TWO_MODELS}; get r1; get r2; run",
    "a download that you have deleted there too": f"{DOWNLOADED}; delete out; you out=; run",
    "or that a job has deleted": f"{DOWNLOADED}; run; job out/d/a=; you out/d=; run",
    "data that you have deleted there too": f"{SENT_DATA}; delete data; you data=; run",
    "JobD's own move": f"{DOWNLOADED}; run; job out/d= out/w=2; get r2; run",
    "an edit that equals the later run's": f"{BOTH_CHANGED}; you out/w=2; run",
    "an edit that a later run has changed": f"{DOWNLOADED}; you out/w=2; run; job out/w=3; run",
    "two edits in a queue": f"{DOWNLOADED}; you out/w=2; queue; you out/w=3; queue; turn; turn",
    "a newer run's equal file after an older download": "run; job out/w=1; run; job out/w=2; "
    "queue; get r1; turn; job out/w=1; get r3; away; run",
    "a foreign download that never went there": "run; get x out/w=x; you out=; run",
    "a folder in place of a download": f"{DOWNLOADED}; you out/w= out/w/a=1; run",
    "a download while the node was away": "run; job out/w=1; run; away; get r1; "
    "queue; queue; turn; job out/w=2; turn; back; run",
}


@pytest.mark.parametrize("story", NO_DOUBTS.values(), ids=list(NO_DOUBTS))
def test_no_question_about(story, pair):
    for step in story.split(";"):
        assert not pair.play(step).refusal, step


@table(
    {
        "an edit": (f"{BOTH_CHANGED}; run theirs; you out/w=4", "both you"),
        "a deletion": (f"{DOWNLOADED}; you out=; run theirs; get r1; you out=", "deleted"),
        "a download": (f"{TWO_MODELS}; get r1; run theirs; get r2; get r1", "another version"),
        "the copying run is lost": (f"{TWO_MODELS}; get r1; lost r1", "another version"),
        "the node is away": (f"{DOWNLOADED}; you out=; away", "deleted"),
        "or has gone away since": (f"{TWO_MODELS}; get r1; away", "another version"),
        "a queued run brings the data": (
            "run; you .gitignore=data data/a=1; queue data; you data/a=",
            "deleted",
        ),
    }
)
def test_the_question_comes_again_after(story, question, pair):
    assert question in pair.play(f"{story}; run").refusal


@pytest.mark.parametrize("side", ["mine", "theirs"])
@table(
    {
        "a sent folder": ("you .gitignore=data/ data/a=1; run data; you data=", "data/a"),
        "a sent file": ("you .gitignore=a a=1; run a; you a=", "a"),
        "a downloaded folder": (f"{IGNORED_OUT}; run; job out/w=1; get r1; you out=", "out/w"),
        "a downloaded file": (f"{IGNORED_OUT}; run; job out/w=1; get r1 out/w; you out=", "out/w"),
    }
)
def test_a_deleted_path_still_belongs_to_the_project(story, path, side, pair):
    assert not pair.play(f"{story}; run {side}; run; you {path}=new; run").refusal
    assert (pair.theirs / path).read_text() == "new"


def test_the_only_download_of_an_ignored_folder_arrives_under_its_new_name(pair):
    pair.play(
        f"{IGNORED_OUT}; run; job out/w=1 out/d/a=1; get r1; you out/d/a= out/d/b=1; run mine"
    )
    assert files_of(pair.theirs) == "out/d/b=1 out/w=1"


def test_a_download_takes_back_a_deletion_that_no_run_has_made(pair):
    pair.play(f"{DOWNLOADED}; you out=; lost mine; get r1; run")
    assert files_of(pair.theirs) == "out/d/a=1 out/w=1"


def test_only_the_first_run_to_start_acts_on_a_deletion(pair):
    pair.play(f"{DOWNLOADED}; you out=; queue mine; queue; turn; job out/w=2; turn")
    assert files_of(pair.theirs) == "out/w=2"


def test_an_answer_for_a_path_leaves_the_other_questions(pair):
    pair.play(f"{SENT_DATA}; job out/w=1; get r1; you data/a= out/w=; run mine:out")
    assert "renamed data/a," in pair.refusal
    pair.play("run mine theirs:data/a")
    assert files_of(pair.theirs) == "data/a=1 data/b=1 out/"


LATE = {
    "a run ahead changes it": f"{DOWNLOADED}; run; you out/w=3; queue FLAG; job out/w=2",
    "the node was away": f"{BOTH_CHANGED}; away; queue FLAG; back",
    "also for an older download": "run; job out/w=3; run; job out/w=2; away; get r1; "
    "queue FLAG; back",
}


@pytest.mark.parametrize("story", LATE.values(), ids=list(LATE))
@pytest.mark.parametrize(("flag", "text"), [("", "2"), ("mine", "3"), ("theirs", "2")])
def test_a_conflict_that_shows_only_at_the_turn(story, flag, text, pair):
    pair.play(f"you code=1; {story.replace('queue FLAG', f'you code=2; queue {flag}')}; turn")
    assert (pair.theirs / "out/w").read_text() == text
    if flag:
        assert not pair.refusal and not pair.play("run").refusal
        assert (pair.theirs / "out/w").read_text() == text
        return
    assert "at its turn" in pair.refusal and "`--use mine`" in pair.refusal
    assert (pair.theirs / "code").read_text() == "1" and not set_aside_in(pair.theirs)
    assert "out/w" in pair.play("run").refusal and "at its turn" not in pair.refusal


def test_a_terminal_gets_one_prompt_for_each_folder(pair):
    prompts = []
    pair.play(f"{SENT_DATA}; job out/w=1; get r1; you data/a= data/b= out/w=")
    pair.prompt = lambda question: (
        prompts.append(question.paths) or ("theirs", "mine")[len(prompts) - 1]
    )
    assert files_of(pair.play("run; run").theirs) == "data/a=1 data/b=1 out/"
    assert prompts == [["data/a", "data/b"], ["out/w"]]


def test_many_folders_share_one_prompt(tmp_path):
    prompts, question = [], Question("{}", "", "", list("abcde"))
    Answers(prompt=lambda it: prompts.append(it) or "mine").settle(tmp_path, [question])
    assert [prompt.paths for prompt in prompts] == [question.paths]


def test_a_program_is_told_both_answers(tmp_path):
    with pytest.raises(Unanswered) as refusal:
        Answers().settle(tmp_path, [Question("{} differs", "go on", "stop", ["a"])])
    assert refusal.value.lines == ('To go on, pass `use="mine"`.', 'To stop, pass `use="theirs"`.')


def test_answers_name_paths_from_the_current_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    answers = Answers(by_path({"project/out/": "mine", ".": "theirs"}))
    sides = [answers.given_for(tmp_path / "project", path) for path in ("out/w", "outer")]
    assert sides == ["mine", "theirs"] and by_path("mine") == {"": "mine"}
    with pytest.raises(InvalidInput, match="'ours' is no answer"):
        by_path("ours")
