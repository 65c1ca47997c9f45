"""Exports one network of the benchmark: exports.py FOLDER training|exact|serving|plain NAME

"serving" also writes the requests. "plain" is PyTorch's own package, for the limit and for the peer.
"""

import json
import struct
import sys
from pathlib import Path

import networks
import torch
from quorate_torch import export_serving, export_training
from torch import Tensor

DEADLINE_MICROS = 90_000
PLAIN_ROWS = 1_024
TYPES = {torch.int64: "INT64", torch.float32: "FP32", torch.uint8: "UINT8"}


def training(folder: Path, name: str, *, exact: bool) -> None:
    network, objective, batch = networks.trained(name)
    target = folder / (f"{name}-exact" if exact else name)
    export_training(network, target, objective=objective, example=batch, exact=exact)
    for key, tensor in batch.items():
        tensor.numpy().tofile(target / f"{key}.bin")


def request(name: str, row: dict[str, Tensor], *, has_deadline: bool) -> bytes:
    """Pixels travel in binary, and all other inputs as JSON."""
    binary = row["pixels"].numpy().tobytes() if "pixels" in row else b""
    inputs = [
        {"name": key, "datatype": TYPES[each.dtype], "shape": list(each.shape)}
        | ({"parameters": {"binary_data_size": len(binary)}} if binary else {"data": each.flatten().tolist()})
        for key, each in row.items()
    ]
    deadline = {"parameters": {"timeout": DEADLINE_MICROS}} if has_deadline else {}
    body = json.dumps({"inputs": inputs} | deadline, separators=(",", ":")).encode()
    headers = [f"POST /v2/models/{name}/infer HTTP/1.1", "Host: localhost", f"Content-Length: {len(body + binary)}"]
    headers += [f"Inference-Header-Content-Length: {len(body)}" if binary else "Content-Type: application/json"]
    return "\r\n".join([*headers, "", ""]).encode() + body + binary


def serving(folder: Path, name: str) -> None:
    network, inputs = networks.served(name)
    export_serving(network, folder / "models" / f"{name}.pt2", example=inputs(4), independent_rows=True)
    batch = inputs(32 if name == "resnet" else 256)
    on_device = {key: each.to(networks.DEVICE) for key, each in batch.items()}
    with torch.no_grad():
        rounded = network(**on_device).cpu()
        answers = network.float()(**on_device).cpu()
    # An answer is right if it is as near to the answer in float32 as eager PyTorch's, within a factor.
    tolerance = max(2 * float((rounded - answers).norm(dim=1).max()), 1e-4)
    rows = [{key: each[i : i + 1] for key, each in batch.items()} for i in range(len(answers))]
    invalid = {key: each + 10**6 if each.dtype == torch.int64 else each for key, each in rows[0].items()}
    for kind in ("deadline", "patient"):
        with (folder / f"{name}.{kind}").open("wb") as out:
            out.write(struct.pack(">iif", len(rows), answers.shape[1], tolerance))
            for row, answer in zip([*rows, invalid], [*answers, answers[0]], strict=True):
                message = request(name, row, has_deadline=kind == "deadline")
                out.write(struct.pack(f">i{len(answer)}f", len(message), *answer.tolist()) + message)


def plain(folder: Path, name: str) -> None:
    network, inputs = networks.served(name)
    batch = tuple(each.to(networks.DEVICE) for each in inputs(256).values())
    rows = torch.export.Dim("rows", min=1, max=PLAIN_ROWS)
    with torch.no_grad():
        program = torch.export.export(network, batch, dynamic_shapes=[{0: rows}] * len(batch))
        torch._inductor.aoti_compile_and_package(program, package_path=str(folder / f"{name}-plain.pt2"))


if __name__ == "__main__":
    place, action, network_name = Path(sys.argv[1]), sys.argv[2], sys.argv[3]
    if action in ("training", "exact"):
        training(place, network_name, exact=action == "exact")
    else:
        {"serving": serving, "plain": plain}[action](place, network_name)
