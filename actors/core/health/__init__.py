"""Decide whether recurring work and nodes are healthy.

A *subject* is the key of a schedule, a trigger or a pipeline, the key of a job that is watched by
itself, or `node/<id>/<condition>`.
"""
