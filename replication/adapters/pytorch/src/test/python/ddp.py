"""PyTorch's side of DdpComparison: ddp.py script FILE WIDTH, or ddp.py train FILE WIDTH RANK RANKS SHARDS BATCH LINK.

For each input line "STEPS plain" or "STEPS fp16", "train" takes the steps, with or without the hook that halves the
traffic, and prints "done". SHARDS counts the batches of one rank in a step.
"""
import contextlib
import os
import sys

import torch
from torch.distributed.algorithms.ddp_comm_hooks.default_hooks import fp16_compress_hook

CLASSES = 10
task, file, width = sys.argv[1], sys.argv[2], int(sys.argv[3])
torch.set_num_threads(1)
if task == "script":
    torch.manual_seed(1)
    nn = torch.nn
    torch.jit.script(nn.Sequential(nn.Linear(width, width), nn.ReLU(), nn.Linear(width, CLASSES))).save(file)
    sys.exit()

rank, ranks, shards, batch = map(int, sys.argv[4:8])
os.environ["GLOO_SOCKET_IFNAME"] = sys.argv[8]
torch.distributed.init_process_group("gloo", init_method=f"file://{file}.{ranks}", rank=rank, world_size=ranks)
inputs = (((torch.arange(batch * width) * 7919 + rank) % 1009) / 1009 - 0.5).reshape(batch, width)
labels = (torch.arange(batch) + rank) % CLASSES
jobs = {}
for line in sys.stdin:
    steps, kind = line.split()
    if kind not in jobs:
        network = torch.nn.parallel.DistributedDataParallel(torch.jit.load(file))
        if kind == "fp16":
            network.register_comm_hook(None, fp16_compress_hook)
        jobs[kind] = network, torch.optim.AdamW(network.parameters(), 1e-4, weight_decay=0.01, fused=True)
    network, optimizer = jobs[kind]
    for step in range(int(steps)):
        optimizer.zero_grad()
        for shard in range(shards):
            with network.no_sync() if shard < shards - 1 else contextlib.nullcontext():
                torch.nn.functional.cross_entropy(network(inputs), labels).backward()
        optimizer.step()
    print("done", flush=True)
torch.distributed.destroy_process_group()
