"""Write and read the values of Python functions that JSON lacks, in both callers and jobs.

`actors/core/python/tags.py` describes their form. A job may have only the standard library.
"""
