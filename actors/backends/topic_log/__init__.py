"""The logs of a node's partitions on disk. docs/internals/topic-log.md has the format."""

from actors.backends.topic_log.topic_files import Sizes, TopicFiles

__all__ = ["Sizes", "TopicFiles"]
