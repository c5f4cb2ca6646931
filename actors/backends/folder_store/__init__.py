"""The disk operations on the folders that outlive attempts. `work_directories.py` has the layout.

kept      marks, measures and deletes a folder
contents  reads its files
shared    writes into the job folder that the attempts of a task share
workspaces  creates, measures and deletes the job folders that outlive their jobs
"""
