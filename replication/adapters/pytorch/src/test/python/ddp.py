"""PyTorch's side of DdpComparison: ddp.py script FILE WIDTH, or ddp.py train FILE WIDTH RANK BATCH WARM_UP STEPS."""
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

rank, batch, warm_up, steps = map(int, sys.argv[4:])
os.environ["GLOO_SOCKET_IFNAME"] = "lo"
torch.distributed.init_process_group("gloo", init_method=f"file://{file}.group", rank=rank, world_size=WORKERS)
network = torch.nn.parallel.DistributedDataParallel(torch.jit.load(file))
optimizer = torch.optim.AdamW(network.parameters(), 1e-4, weight_decay=0.01)
inputs = (((torch.arange(batch * width) * 7919 + rank) % 1009) / 1009 - 0.5).reshape(batch, width)
labels = (torch.arange(batch) + rank) % CLASSES
for step in range(warm_up + steps):
    if step == warm_up:
        start, cpu = time.perf_counter(), time.process_time()
    optimizer.zero_grad()
    torch.nn.functional.cross_entropy(network(inputs), labels).backward()
    optimizer.step()
print(time.perf_counter() - start, time.process_time() - cpu)
torch.distributed.destroy_process_group()
