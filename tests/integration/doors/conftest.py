from tests.support.jobctl import Jobctl, Laptop

__all__ = ["Jobctl", "Laptop"]
