"""A method that yields gives a ref for each item."""

import ray

ray.init(address="auto", namespace="twins", log_to_driver=False)


@ray.remote
class Speaker:
    def words(self, text):
        for word in text.split(" "):
            yield word.upper()


for ref in Speaker.remote().words.remote(" one at a time"):
    print(repr(ray.get(ref)))
