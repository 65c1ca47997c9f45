"""PyTorch's side of serving: serving_peer.py FOLDER NAME limit | serving_peer.py FOLDER NAME PORT PARSERS

"limit" prints the rows a second of the compiled model in a loop, with its inputs on the device.

The server is built by hand for speed. Processes with aiohttp, uvloop and orjson parse requests into
shared memory. One process keeps two batches on the GPU, and refuses requests that would be late.
"""

import asyncio
import collections
import mmap
import os
import select
import socket
import sys
import time
from collections.abc import Callable
from typing import Any

import numpy as np

FOLDER, NAME = sys.argv[1:3]
INPUTS = {
    "ranker": {"dense": (np.float32, (13,)), "ids": (np.int64, (26,))},
    "encoder": {"input_ids": (np.int64, (128,)), "attention_mask": (np.int64, (128,))},
    "resnet": {"pixels": (np.uint8, (224, 224, 3))},
}[NAME]
SCORES = 4 if NAME == "ranker" else 16
SLOTS = 1_024 if NAME == "resnet" else 4_096
SIZES = [1, 2, 4, 8, 16, 24, 32, 48, 64, 96, 128, 192, 256]


def load() -> Callable[..., Any]:
    import torch._inductor.codecache
    import torch._inductor.package

    return torch._inductor.package.load_package(f"{FOLDER}/{NAME}-plain.pt2", num_runners=2)


def limit() -> float:
    import networks
    import torch

    model, best = load(), 0.0
    for rows in (256, 1_024):
        shapes = [(kind, (rows, *shape)) for kind, shape in INPUTS.values()]
        inputs = [torch.from_numpy(np.ones(shape, kind)).to(networks.DEVICE) for kind, shape in shapes]
        for calls in (3, 1_000 if NAME == "ranker" else 10_240 // rows):  # The first round warms up.
            began = time.perf_counter()
            results = [model(*inputs) for _ in range(calls)]
            results[-1].cpu()
            rate = calls * rows / (time.perf_counter() - began)
        best = max(best, rate)
    return best


class Table:
    """A slot for each waiting request, in memory that all processes share."""

    def __init__(self, parsers: int) -> None:
        def column(kind: type, shape: tuple[int, ...]) -> np.ndarray:
            full = (parsers * SLOTS, *shape)
            return np.ndarray(full, kind, mmap.mmap(-1, int(np.prod(full)) * np.dtype(kind).itemsize))

        self.inputs = {name: column(*layout) for name, layout in INPUTS.items()}
        self.scores = column(np.float32, (SCORES,))
        self.deadlines = column(np.float64, ())


def parse(table: Table, index: int, link: socket.socket, port: int) -> None:
    import orjson
    import uvloop
    from aiohttp import web

    loop = uvloop.new_event_loop()
    flat = {name: each.reshape(len(each), -1) for name, each in table.inputs.items()}
    free = list(range(index * SLOTS, (index + 1) * SLOTS))
    futures: dict[int, asyncio.Future[bool]] = {}
    outbox: list[int] = []

    def flush() -> None:
        link.send(np.array(outbox, np.int32))
        outbox.clear()

    def wake() -> None:
        for code in np.frombuffer(link.recv(4 * SLOTS), np.int32).tolist():
            futures.pop(max(code, ~code)).set_result(code >= 0)

    async def infer(request: web.Request) -> web.Response:
        body = await request.read()
        if not free:
            return web.Response(status=503)
        end = int(request.headers.get("Inference-Header-Content-Length", len(body)))
        message = orjson.loads(body[:end])
        slot = free.pop()
        for each in message["inputs"]:
            flat[each["name"]][slot] = each["data"] if "data" in each else np.frombuffer(body, np.uint8, -1, end)
        timeout = message["parameters"]["timeout"] / 1e6 if "parameters" in message else 60
        table.deadlines[slot] = time.monotonic() + timeout
        if not outbox:
            loop.call_soon(flush)
        outbox.append(slot)
        futures[slot] = done = loop.create_future()
        is_computed = await done
        free.append(slot)
        if not is_computed:
            return web.Response(status=503)
        output = {"name": "output", "datatype": "FP32", "shape": [1, SCORES], "data": table.scores[slot]}
        answer = orjson.dumps({"model_name": NAME, "outputs": [output]}, option=orjson.OPT_SERIALIZE_NUMPY)
        return web.Response(body=answer, content_type="application/json")

    loop.add_reader(link, wake)
    application = web.Application()
    application.router.add_post(f"/v2/models/{NAME}/infer", infer)
    options = {"reuse_port": True, "backlog": 4_096, "access_log": None, "print": None, "loop": loop}
    web.run_app(application, host="127.0.0.1", port=port, **options)


class Stream:
    """Computes one batch at a time, without waiting for it."""

    def __init__(self, model: Callable[..., Any], table: Table) -> None:
        import torch

        self.torch, self.model, self.table = torch, model, table
        self.stream = torch.cuda.Stream() if torch.cuda.is_available() else None
        arrays = [each[: SIZES[-1]] for each in (*table.inputs.values(), table.scores)]
        *self.inputs, self.scores = (torch.tensor(each, pin_memory=bool(self.stream)) for each in arrays)
        for rows in SIZES:
            self.begin(np.arange(rows))
            while not self.is_done():
                pass

    def begin(self, slots: np.ndarray) -> None:
        self.slots, self.began = slots, time.monotonic()
        rows = next(size for size in SIZES if size >= len(slots))
        for column, buffer in zip(self.table.inputs.values(), self.inputs, strict=True):
            column.take(slots, 0, buffer.numpy()[: len(slots)], "clip")
        with self.torch.cuda.stream(self.stream):
            inputs = [each[:rows].to("cuda" if self.stream else "cpu", non_blocking=True) for each in self.inputs]
            self.scores[:rows].copy_(self.model(*inputs), non_blocking=True)

    def is_done(self) -> bool:
        return self.stream is None or self.stream.query()


def compute(table: Table, links: list[socket.socket]) -> None:
    def reply(slots: np.ndarray, codes: np.ndarray) -> None:
        for parser in np.unique(slots // SLOTS):
            links[parser].send(codes[slots // SLOTS == parser])

    model = load()
    idle, busy = [Stream(model, table) for _ in range(2)], collections.deque[Stream]()
    waiting, latency = np.empty(0, np.int32), 0.0
    print("ready", flush=True)
    while True:
        if arrived := select.select(links, [], [], 0 if busy or len(waiting) else None)[0]:
            waiting = np.concatenate([waiting, *(np.frombuffer(link.recv(4 * SLOTS), np.int32) for link in arrived)])
        if busy and busy[0].is_done():
            done = busy.popleft()
            table.scores[done.slots] = done.scores.numpy()[: len(done.slots)]
            reply(done.slots, done.slots)
            latency = 0.9 * latency + 0.1 * min(0.03, time.monotonic() - done.began)
            idle.append(done)
        if idle and len(waiting):
            is_late = table.deadlines[waiting] < time.monotonic() + 1.5 * latency
            if is_late.any():
                reply(waiting[is_late], ~waiting[is_late])
            batch, waiting = np.split(waiting[~is_late], [SIZES[-1]])
            if len(batch):
                busy.append(idle.pop())
                busy[-1].begin(batch)


def serve(port: int, parsers: int) -> None:
    table, links = Table(parsers), []
    for index in range(parsers):
        near, far = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        if os.fork() == 0:
            parse(table, index, far, port)
            return
        links.append(near)
    compute(table, links)


if __name__ == "__main__":
    if sys.argv[3] == "limit":
        print(f"{limit():.0f}")
    else:
        serve(int(sys.argv[3]), int(sys.argv[4]))
