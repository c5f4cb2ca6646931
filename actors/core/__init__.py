"""Sans-IO logic: decisions and state machines that use no clock, socket, disk or thread."""
