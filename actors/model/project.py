"""The project from which jobctl has saved a definition, or submitted a script.

A definition's is recorded in the key-value entry `applied-projects/<noun>/<name>`. A definition
without that entry goes to the first project that saves it.
"""

from __future__ import annotations

from typing import Final, NamedTuple

PROJECTS: Final = "applied-projects"


class Project(NamedTuple):
    """A folder, as `MACHINE:PATH/`, and its place in a Git remote, as `HOST/REPOSITORY/PATH/`."""

    folder: str
    repository: str = ""

    @classmethod
    def read(cls, value: bytes, made: str) -> Project | None:
        """Return the project in a stored value, unless that is of an earlier namesake."""
        match value.decode(errors="replace").split("\n"):
            case [stored_made, folder, repository] if stored_made == made:
                return cls(folder, repository)
        return None

    def value(self, made: str) -> bytes:
        """Return the value to store for a definition with this creation time."""
        return "\n".join((made, *self)).encode()

    @property
    def shown(self) -> str:
        """The project's name for a message."""
        return (self.repository or self.folder.partition(":")[2]).removesuffix("/")


class ProjectMark(NamedTuple):
    """The project to which something belongs.

    `name` is that of the job or definition with which the work began. It counts only for work
    without a project.
    """

    place: Project | None = None
    named_set: str = ""
    name: str = ""

    @property
    def has_project(self) -> bool:
        """Whether it has a place or a named set."""
        return bool(self.place or self.named_set)

    def is_foreign_to(self, claim: Claim | None, named_set: str) -> bool:
        """Compare two named sets by their names, and all other projects by their places."""
        if self.named_set and named_set:
            return self.named_set != named_set
        return claim is not None and self.place is not None and not claim.covers(self.place)

    @property
    def shown(self) -> str:
        """The project's name for a message."""
        if self.place is None or self.named_set:
            return f"the set {self.named_set}"
        return self.place.shown


NO_PROJECT: Final = ProjectMark()


class Claim(NamedTuple):
    """The project of a request. `tree` is the folder that it applies with all subfolders."""

    project: Project
    tree: Project | None = None
    adopts: bool = False
    former: Project | None = None  # the place from which the project has moved
    is_for_scripts: bool = False  # it claims no definition, only what a script registers

    def covers(self, other: Project) -> bool:
        """Return whether a project is the request's own. A folder may have got its remote since."""
        if self.project.repository and other.repository:
            own, theirs = self.project.repository, other.repository
            top = self.tree.repository if self.tree else ""
        else:
            own, theirs = self.project.folder, other.folder
            top = self.tree.folder if self.tree else ""
        return other == self.former or theirs == own or (bool(top) and theirs.startswith(top))
