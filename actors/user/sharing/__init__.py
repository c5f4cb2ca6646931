"""Lets other processes find and call a process's child actors, through a node."""
