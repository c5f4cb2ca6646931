"""Create the directories in which attempts work, their workspaces and their datasets."""
