"""A function whose code travels with its calls."""

import jobd


@jobd.job
def send(to):
    return to
