"""Trains in PyTorch: training_peer.py NAME MODE [RANK RENDEZVOUS_FILE]

MODE is a mode of torch.compile. With a rank, this is one of two processes of DDP with gloo. The
program compiles, prints "ready", and then measures once for each line "STEPS [bfloat16]" of its input.
"""

import copy
import os
import sys
import time

import networks
import torch
import torch.distributed
from torch import Tensor, nn
from torch.distributed.algorithms.ddp_comm_hooks.default_hooks import bf16_compress_hook


class MeanLoss(nn.Module):
    def __init__(self, case: networks.Trained) -> None:
        super().__init__()
        self.network = case.network.to(memory_format=torch.channels_last)
        self.objective = case.objective

    def forward(self, *batch: Tensor) -> Tensor:
        loss, weight = self.objective(self.network, *batch)
        return loss / weight


def main(name: str, mode: str, *rendezvous: str) -> None:
    torch.backends.cudnn.benchmark = True
    case = networks.trained(name)
    initial = copy.deepcopy(case.network.state_dict())
    batch = [each.pin_memory() if networks.HAS_GPU else each for each in case.batch.values()]
    module: nn.Module = MeanLoss(case)
    if rendezvous:
        os.environ["GLOO_SOCKET_IFNAME"] = "lo"  # By default, gloo listens on the address of the host name.
        torch.distributed.init_process_group("gloo", f"file://{rendezvous[1]}", rank=int(rendezvous[0]), world_size=2)
        module = nn.parallel.DistributedDataParallel(module, gradient_as_bucket_view=True)
    compiled = torch.compile(module, mode=mode)

    def train(steps: int) -> str:
        """The loop never waits for a loss, which is the fastest way to write it."""
        case.network.load_state_dict(initial)
        optimizer = torch.optim.AdamW(case.network.parameters(), 3e-4, (0.9, 0.95), weight_decay=0.1, fused=True)
        times, losses = [], []
        for count in (steps // 2, steps - steps // 2):
            for _ in range(count):
                loss = compiled(*(each.to(networks.DEVICE, non_blocking=True) for each in batch))
                losses.append(loss.detach().clone())
                loss.backward()
                optimizer.step()
                optimizer.zero_grad()
            if networks.HAS_GPU:
                torch.cuda.synchronize()
            times.append(time.perf_counter())
        shown = " ".join(f"{float(each):.3f}" for each in losses[:21:10])
        return f"{1e3 * (times[1] - times[0]) / count:.1f} ms a step; losses {shown}"

    train(4)
    if networks.HAS_GPU:
        torch.cuda.empty_cache()
    print("ready", flush=True)
    for line in sys.stdin:
        if "bfloat16" in line:
            module.register_comm_hook(None, bf16_compress_hook)
        print(train(int(line.split()[0])), flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
