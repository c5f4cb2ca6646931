"""Remote functions call remote functions, and may be defined inside a function."""

import heapq

import ray

ray.init(address="auto", namespace="twins", log_to_driver=False)


@ray.remote
def sort(items):
    if len(items) <= 3:
        return sorted(items)
    middle = len(items) // 2
    return list(heapq.merge(*ray.get([sort.remote(items[:middle]), sort.remote(items[middle:])])))


@ray.remote
def square(n):
    return n * n


@ray.remote
def start_squares(n):
    return [square.remote(each) for each in range(n)]


def main(suffix):
    @ray.remote
    def label(n):
        return f"{n}{suffix}"

    print(ray.get(sort.remote([7, 3, 9, 1, 8, 2, 6])))
    refs = ray.get(start_squares.remote(3))
    print(ray.get([label.remote(ref) for ref in refs]))


if __name__ == "__main__":
    main(" m2")
