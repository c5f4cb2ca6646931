"""The disk operations on the folders in which jobs work. `work_directories.py` has the layout.

The node creates the folders (`work_directories`, `tree_directories`, `workspaces`), writes into
them (`shared`, `folder_update`), reads and deletes them (`contents`, `kept`), and moves them to
other nodes (`departure`, `arrival`).

Job supervisors and pools share the modules about the files in a folder, such as `sent_files`,
`secret_files` and `updater`.
"""
