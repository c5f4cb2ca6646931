"""The arguments and results of actors, as msgpack with separate frames for large data."""
