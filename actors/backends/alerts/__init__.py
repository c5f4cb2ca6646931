"""Deliver alerts with Apprise, in a process that lives for one message."""
