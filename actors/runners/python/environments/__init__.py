"""The virtual environments of Python jobs and of commands with a project, on nodes and on Ray.

    <folder of one user>/
        cache/              uv's downloads
            variant-<digest>/   its source builds for one set of variables
        <digest>/           an environment; its file `ready` is touched whenever a job uses it
            editables/      for commands: the installed files of local projects, to copy
        <digest>.*.used     a mark for each project that has used this environment

`choice.py` names an environment, and `actors/runners/python/install.py` builds it. A Python job
runs in that environment, whereas each attempt of a command gets a thin environment over it.
"""
