"""Store a node's partition replicas on disk. See docs/internals/topic-log.md for the design.

<data>/topics/
    journal.head                  names the current generation of the journal
    journal.0, journal.1          generation n is in `journal.<n mod 2>`
    <partition>/<number>.log      consecutive batches
    <partition>/<number>.index    one entry for each batch
    damaged/<n>/                  replicas that recovery has set aside

`tests/unit/storage/formats/topic_log.txt` has an example of each file.
"""

from actors.backends.topic_log.topic_files import Sizes, TopicFiles

__all__ = ["Sizes", "TopicFiles"]
