"""A stand-in for `exec` in a Pod."""

from actors.core.files.listing import FileEntry
from actors.folders.archives import TAR_END, tar_header

PIECE = bytes(100 * 1024)


class Exec:
    """Stands for a Pod with the file `out`. Each copy first meets the next of the `breaks`."""

    def __init__(self, *breaks):
        self.breaks = list(breaks)

    async def execute(self, path, query, stdin, take, silent_s):
        if ("command", "list") in query:
            await take(b"./out\0")
            return 0, ""
        list(stdin)
        await take(tar_header(FileEntry("./out", "file", 20 * len(PIECE))))
        if self.breaks:
            raise self.breaks.pop()
        for piece in (*[PIECE] * 20, TAR_END):
            await take(piece)
        return 0, ""
