"""jobctl doesn't repeat the warnings that a job's log has shown."""

from jobd.cli.jobs.log_warnings import LogWarnings


def test_one_record_may_have_several_warnings():
    warnings = LogWarnings()
    lines = "[jobd] warning: a; b [first]\n[jobd] a remark\n[jobd] warning: c; d [second]\n"
    warnings.take({"stream": "jobd", "text": lines})
    warnings.take({"stream": "stdout", "text": "[jobd] warning: e; f [forged]\n"})
    assert warnings.codes == {"first", "second"}
