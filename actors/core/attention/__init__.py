"""Decide what needs a person's attention. `jobd/api/overview/attention.py` gathers the list.

Rules:
- Every problem that an alert reports has an item, because both come from the health records.
- A problem that lasts is listed while it lasts. That includes the failure of a schedule's regular
  run, until a run succeeds.
- Any other failure is past. It is listed for `ATTENTION_S`, or until a retry or the same work
  succeeds. Steps and calls are left to their run, their function or their map.
- Work that you have started by hand isn't listed if `jobctl` has shown its failure, unless it asks
  to notify. A paused definition is listed only for work that has failed since the pause, and for
  records that it has left unprocessed.
- One cause has one item, such as a full disk and the jobs that wait for it.
"""
