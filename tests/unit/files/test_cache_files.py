"""The clients' cache has a bounded number of files, and tests don't use yours."""

import os

from jobd.files import cache_files


def test_the_oldest_files_of_a_kind_are_deleted(tmp_path):
    for number, name in enumerate("cab"):
        cache_files.save(tmp_path / name, b"", kept=2)
        os.utime(tmp_path / name, (number, number))
    assert sorted(each.name for each in tmp_path.iterdir()) == ["a", "b"]


def test_tests_have_a_cache_of_their_own(tmp_path_factory):
    assert cache_files.cache_of("sent").is_relative_to(tmp_path_factory.getbasetemp())
