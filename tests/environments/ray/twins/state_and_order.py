"""Each actor has its own state and globals, and runs one caller's calls in order."""

import os
import random

import ray

ray.init(address="auto", namespace="twins", log_to_driver=False)


VISITS = 0


@ray.remote
class Ledger:
    def __init__(self, owner, balance=0):
        self.owner, self.balance, self.entries = owner, balance, []
        random.seed(balance)

    def book(self, amount):
        global VISITS
        VISITS += 1
        self.balance += amount
        self.entries.append(amount)
        return self.balance

    def summary(self):
        return self.owner, self.entries, VISITS, random.randint(0, 10**6)

    def pid(self):
        return os.getpid()


ledgers = [Ledger.remote("ada"), Ledger.remote("bob", balance=100)]
print(ray.get([ledgers[n % 2].book.remote(n) for n in range(9)]))
print(ray.get([ledger.summary.remote() for ledger in ledgers]), VISITS)
print(len({os.getpid(), *ray.get([ledger.pid.remote() for ledger in ledgers])}))
