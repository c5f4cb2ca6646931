"""The folders that outlive attempts. `core/job/kept_files/folder_dates.py` has their rules.

attempts  lets an attempt enter its job folder, and accounts for its files when it leaves
kept      marks, finds and frees the folders of this node
readings  hashes and reads their files for a download
keeper    the actor that serves those two to all nodes
remote    asks the keeper of any node
"""
