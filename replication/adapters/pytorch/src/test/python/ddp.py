"""PyTorch's side of DdpComparison: ddp.py script FILE WIDTH, or ddp.py train FILE WIDTH RANK BATCH.

For each input line "STEPS default" or "STEPS fused", "train" takes the steps with that AdamW, and prints their CPU time.
"""
import os
import sys
import time

import torch

WORKERS, CLASSES = 2, 10
task, file, width = sys.argv[1], sys.argv[2], int(sys.argv[3])
torch.set_num_threads(1)
if task == "script":
    torch.manual_seed(1)
    nn = torch.nn
    torch.jit.script(nn.Sequential(nn.Linear(width, width), nn.ReLU(), nn.Linear(width, CLASSES))).save(file)
    sys.exit()

rank, batch = map(int, sys.argv[4:])
os.environ["GLOO_SOCKET_IFNAME"] = "lo"
torch.distributed.init_process_group("gloo", init_method=f"file://{file}.group", rank=rank, world_size=WORKERS)
network = torch.nn.parallel.DistributedDataParallel(torch.jit.load(file))
optimizers = {
    "default": torch.optim.AdamW(network.parameters(), 1e-4, weight_decay=0.01),
    "fused": torch.optim.AdamW(network.parameters(), 1e-4, weight_decay=0.01, fused=True),
}
inputs = (((torch.arange(batch * width) * 7919 + rank) % 1009) / 1009 - 0.5).reshape(batch, width)
labels = (torch.arange(batch) + rank) % CLASSES
for line in sys.stdin:
    steps, kind = line.split()
    optimizer = optimizers[kind]
    cpu = time.process_time()
    for step in range(int(steps)):
        optimizer.zero_grad()
        torch.nn.functional.cross_entropy(network(inputs), labels).backward()
        optimizer.step()
    print(time.process_time() - cpu, flush=True)
torch.distributed.destroy_process_group()
