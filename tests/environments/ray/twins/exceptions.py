"""An exception reaches the caller with its type, and spreads to dependent calls."""

import ray
from ray.exceptions import RayActorError, RayTaskError

ray.init(address="auto", namespace="twins", log_to_driver=False)


class OverdrawnError(Exception):
    pass


@ray.remote
class Account:
    def __init__(self, balance):
        if balance < 0:
            raise ValueError("a negative start")
        self.balance = balance

    def withdraw(self, amount):
        if amount > self.balance:
            raise OverdrawnError(f"only {self.balance} left")
        self.balance -= amount
        return self.balance


@ray.remote
def divide(a, b):
    return a / b


account = Account.remote(10)
try:
    ray.get(account.withdraw.remote(11))
except OverdrawnError as error:
    print(isinstance(error, RayTaskError), "only 10 left" in str(error))
print(ray.get(account.withdraw.remote(4)))

failed = divide.remote(1, 0)
for ref in (failed, divide.remote(failed, 2), account.withdraw.remote(failed)):
    try:
        ray.get(ref)
    except ZeroDivisionError as error:
        print("divided by zero", isinstance(error, RayTaskError))

broken = Account.remote(-1)
try:
    ray.get(broken.withdraw.remote(0))
except RayActorError as error:
    print("it never started", "a negative start" in str(error))
try:
    account.withdraw.remote()
except TypeError:
    print("an argument is missing")
