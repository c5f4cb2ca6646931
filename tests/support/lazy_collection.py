"""A pytest plugin with which each process of a parallel stage imports only the files that it runs.

pytest-xdist makes every process collect every test, which takes a minute in a fresh checkout. With
this plugin, it hands out one placeholder for each file instead. The process that gets a placeholder
collects the file and runs its tests.
"""

from __future__ import annotations

import time
from itertools import pairwise

import pytest
from _pytest.runner import runtestprotocol

# Long files come first, so that short files keep all processes busy until the end.
_LONGEST_FIRST = (
    "environments",
    "docs",
    "cluster",
    "integration/year",
    "integration/conformance",
    "integration/security",
    "integration",
    "integration/npm",
    "sim",
    "unit/bad_input",
    "unit/topic_log",
    "unit/jobs",
    "unit/schedule",
    "unit/spec",
    "unit",
)
_PROGRESS_EVERY_S = 10


def pytest_configure(config):
    if hasattr(config, "workerinput"):
        config.pluginmanager.register(LazyCollection())
    elif config.getoption("numprocesses"):
        if config.getoption("lf"):
            raise pytest.UsageError("--last-failed has to see all tests at once, so add -n 0")
        config.pluginmanager.register(Progress(config))


def pytest_sessionfinish(session, exitstatus):
    """Fail a stage whose placeholders had no selected tests."""
    plugins = session.config.pluginmanager
    if exitstatus == pytest.ExitCode.OK and plugins.has_plugin("dsession"):
        outcomes = plugins.get_plugin("terminalreporter").stats
        if not outcomes.keys() & {"passed", "skipped", "xfailed"}:
            session.exitstatus = pytest.ExitCode.NO_TESTS_COLLECTED


def _rank(module):
    folders = module.nodeid.split("/")[1:3]
    known = (name for name in ("/".join(folders), *folders[:1]) if name in _LONGEST_FIRST)
    return _LONGEST_FIRST.index(next(known, _LONGEST_FIRST[0]))


def _condensed(reports):
    """Report a test that has passed only once. Sending its reports costs more than most tests."""
    if len(reports) != 3 or not all(report.passed for report in reports):
        return reports
    call = reports[1]
    call.duration, call.keywords = sum(report.duration for report in reports), {}
    return [call]


class FilePlaceholder(pytest.Item):
    """Stands for the tests of a module that hasn't been imported."""

    originalname = ""  # hooks expect the attributes of a test function

    def runtest(self):
        pass


class LazyCollection:
    """The hooks of a process that runs tests."""

    def __init__(self):
        self._modules = {}

    @pytest.hookimpl(tryfirst=True)
    def pytest_make_collect_report(self, collector):
        """Report a module as empty the first time."""
        if not isinstance(collector, pytest.Module) or collector in self._modules.values():
            return None
        self._modules[collector.nodeid] = collector
        return pytest.CollectReport(collector.nodeid, "passed", None, [])

    @pytest.hookimpl(tryfirst=True)
    def pytest_collection_finish(self, session):
        """Add the placeholders only now, or -k and -m would deselect them."""
        session.items += [
            FilePlaceholder.from_parent(module.parent, name=module.name, nodeid=module.nodeid)
            for module in sorted(self._modules.values(), key=_rank)
        ]

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_protocol(self, item, nextitem):
        if not isinstance(item, FilePlaceholder):
            for report in _condensed(runtestprotocol(item, log=False, nextitem=nextitem)):
                item.ihook.pytest_runtest_logreport(report=report)
            return True
        session, hook = item.session, item.config.hook
        tests = list(session.genitems(self._modules[item.nodeid]))
        hook.pytest_collection_modifyitems(session=session, config=item.config, items=tests)
        if not tests:  # this tears down the fixtures that the next file doesn't share
            for report in runtestprotocol(item, log=False, nextitem=nextitem):
                if report.failed:
                    hook.pytest_runtest_logreport(report=report)
        position = session.items.index(item)
        for test, following in pairwise([*tests, nextitem]):
            session.items[position] = test  # pytest-xdist checks each report against this entry
            hook.pytest_runtest_protocol(item=test, nextitem=following)
            if session.shouldfail or session.shouldstop:
                break
        hook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
        return True


class Progress:
    """The hooks of the main process. It counts files, because the number of tests is unknown."""

    def __init__(self, config):
        self._plugins = config.pluginmanager
        self._files, self._finished = set(), 0
        self._began_s = self._shown_s = time.monotonic()

    def pytest_xdist_node_collection_finished(self, ids):
        self._files.update(ids)

    @pytest.hookimpl(wrapper=True)
    def pytest_report_teststatus(self):
        """Print no letter for each of the thousands of tests."""
        category, _, word = yield
        return category, "", word

    def pytest_runtest_logreport(self, report):
        if report.failed:
            self._plugins.get_plugin("terminalreporter").line(f"failed: {report.nodeid}", red=True)

    def pytest_runtest_logfinish(self, nodeid):
        self._finished += nodeid in self._files
        now_s = time.monotonic()
        if now_s - self._shown_s >= _PROGRESS_EVERY_S or self._finished == len(self._files):
            self._shown_s = now_s
            terminal = self._plugins.get_plugin("terminalreporter")
            terminal.line(
                f"{now_s - self._began_s:4.0f} s  {self._finished} of {len(self._files)} files, "
                f"{len(terminal.stats.get('passed', ())):,} tests passed"
            )
            terminal.flush()
