"""Decide whether recurring work and nodes are healthy.

A *subject* is the key of a schedule, a trigger, a pipeline or a hook, the key of a job, a run or a
gate that is watched by itself, `app/<name>`, or `node/<id>/<condition>`.
"""
