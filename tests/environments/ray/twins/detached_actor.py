"""A detached actor outlives the program that has created it, until it is killed."""

import subprocess
import sys
import time

import ray

ray.init(address="auto", namespace="twins", log_to_driver=False)


@ray.remote
class Notebook:
    def __init__(self):
        self.notes = []

    def write(self, note):
        self.notes.append(note)
        return self.notes


if sys.argv[1:] == ["create"]:
    notebook = Notebook.options(name="notebook", lifetime="detached").remote()
    ray.get(notebook.write.remote("from the first program"))
    sys.exit()

subprocess.run([sys.executable, __file__, "create"], check=True)
notebook = ray.get_actor("notebook")
print(ray.get(notebook.write.remote("from the second")))
same = Notebook.options(name="notebook", lifetime="detached", get_if_exists=True).remote()
print(len(ray.get(same.write.remote("once more"))))
ray.kill(notebook)
try:
    for _ in range(300):
        ray.get_actor("notebook")
        time.sleep(0.1)
except ValueError:
    print("the name is free")
