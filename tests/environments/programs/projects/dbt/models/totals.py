"""A model that takes long."""

import subprocess


def model(dbt, session):
    subprocess.run("./halfway", check=True)
    return dbt.ref("orders").aggregate("customer, sum(amount) AS total")
