"""Ways to move a data directory. Each returns the new path."""

import shutil
import subprocess


def copy(data):
    new = data.with_name("larger")
    subprocess.run(["cp", "-a", data, new], check=True)
    return new


def move_to_another_disk(data):
    new = copy(data)
    shutil.rmtree(data)
    return new


def replace_the_disk(data):
    return move_to_another_disk(data).rename(data)


def rename(data):
    return data.rename(data.with_name("larger"))
