"""Find the progress and the numbers in the log of a job. They decide nothing but a warning.

`recognize.py` reads one line, `phases.py` chooses each number's curve, and `progress.py` decides
what a bar says about the whole job. A summary lists its metrics with the main one first. The job's
record keeps that order, because a name doesn't always tell the phase. Stored summaries aren't
derived again, so an attempt that ended before an upgrade keeps its curves.
"""
