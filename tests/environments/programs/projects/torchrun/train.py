"""Two ranks train one model. They save only when both have received the stop signal."""

import signal
import sys
import time
from pathlib import Path

import torch
import torch.distributed as dist

SNAPSHOT = Path("snapshot.pt")
signals = []
signal.signal(signal.SIGTERM, lambda number, _: signals.append(number))

dist.init_process_group("gloo")
torch.manual_seed(dist.get_rank())
batches = torch.rand(40, 8, 4)
model = torch.nn.parallel.DistributedDataParallel(torch.nn.Linear(4, 1))
optimizer = torch.optim.SGD(model.parameters(), lr=0.1)
first = 0
if SNAPSHOT.exists():
    first, weights = torch.load(SNAPSHOT)
    model.load_state_dict(weights)
    print(f"resuming from the snapshot of step {first}")

for step, batch in enumerate(batches[first:], first + 1):
    optimizer.zero_grad()
    (model(batch) - 1).square().mean().backward()
    optimizer.step()
    print(f"finished step {step}")
    time.sleep(0.1)
    stopping = torch.tensor(len(signals))
    dist.all_reduce(stopping, dist.ReduceOp.MIN)
    if stopping:
        time.sleep(1.5)  # a large model takes a while to save
        if dist.get_rank() == 0:
            torch.save((step, model.state_dict()), SNAPSHOT)
        dist.barrier()
        sys.exit(1)

torch.save(model.state_dict(), f"rank{dist.get_rank()}.pt")
dist.barrier()
dist.destroy_process_group()
