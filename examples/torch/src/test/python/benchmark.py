"""Measures training and serving beside PyTorch: benchmark.py FOLDER [PART...]

A part is KIND:NETWORK, such as alone:transformer, or a kind for all its networks. All programs are
compiled side by side first, and then measured one at a time. Exports in FOLDER are reused.
"""

import contextlib
import shutil
import socket
import sys
import tempfile
import time
import traceback
from collections.abc import Callable
from pathlib import Path

from children import CORES, LOAD_CORES, SERVER_CORES, Child, free_ports, java, python

FOLDER = Path(sys.argv[1]).resolve()
PARTS = {
    "alone": ["transformer", "resnet"],
    "pair": ["transformer", "resnet"],
    "failures": ["transformer"],
    "serving": ["ranker", "encoder", "resnet"],
    "device": ["transformer"],
}
STACK = contextlib.ExitStack()

type Measurement = Callable[[], None]


def start(name: str, command: list[object], cores: list[int] = CORES) -> Child:
    return STACK.enter_context(Child(command, FOLDER / f"{name}.log", cores))


EXPORTS: dict[str, Child] = {}
PEERS: list[Child] = []


def export(action: str, name: str) -> None:
    result = {
        "training": f"{name}/labels.bin",
        "exact": f"{name}-exact/labels.bin",
        "serving": f"{name}.patient",
        "plain": f"{name}-plain.pt2",
    }[action]
    if result not in EXPORTS and not (FOLDER / result).exists():
        EXPORTS[result] = start(f"export-{action}-{name}", python("exports.py", FOLDER, action, name))


def peer(name: str, mode: str, *rendezvous: object) -> Child:
    label = "-".join(map(str, ["peer", name, mode, *rendezvous[:1]]))
    PEERS.append(start(label, python("training_peer.py", name, mode, *rendezvous)))
    return PEERS[-1]


def job(name: str, steps: int, nodes: int = 1, *, shards: int = 0, codec: str = "float32", kills: bool = False) -> str:
    """Runs a TrainingJob with default options, and returns the master's summary."""
    members = ",".join(f"n{i}=127.0.0.1:{port}" for i, port in enumerate(free_ports(nodes)))
    with tempfile.TemporaryDirectory(dir=FOLDER) as data, contextlib.ExitStack() as stack:
        arguments = [sys.prefix, FOLDER / name, data, members, steps, shards or nodes, codec, kills]
        children = [
            stack.enter_context(Child(java("TrainingBenchmark", *arguments, f"n{i}"), FOLDER / f"job-{name}-n{i}.log"))
            for i in range(nodes)
        ]
        lines = [child.read() for child in children]
    return "; ".join(sorted(set(lines), key=len, reverse=True))


def alone(name: str) -> Measurement:
    export("training", name)
    peers = {mode: peer(name, mode) for mode in ("default", "reduce-overhead")}

    def measure() -> None:
        for mode, child in peers.items():
            with child:
                print(f"torch.compile, {mode}: {child.ask(120)}")
        print(f"Quorate: {job(name, 400)}")

    return measure


def pair(name: str) -> Measurement:
    export("training", name)
    rendezvous = Path(STACK.enter_context(tempfile.TemporaryDirectory()), "ranks")
    ranks = [peer(name, "default", rank, rendezvous) for rank in range(2)]

    def measure() -> None:
        with ranks[0], ranks[1]:
            for codec in ("float32", "bfloat16"):
                ranks[1].send(f"24 {codec}")
                print(f"DDP with gloo, {codec}: {ranks[0].ask(f'24 {codec}')}")
                ranks[1].read()
        for codec in ("float32", "bfloat16"):
            print(f"Quorate, {codec}: {job(name, 60, 2, codec=codec)}")

    return measure


def failures(name: str) -> Measurement:
    export("exact", name)

    def measure() -> None:
        print(f"exact, one process with three shards: {job(f'{name}-exact', 40, shards=3)}")
        print(f"exact, three processes, one killed: {job(f'{name}-exact', 40, 3, kills=True)}")

    return measure


def device(name: str) -> Measurement:
    export("training", name)
    export("serving", "ranker")
    command = java("DeviceCheck", sys.prefix, FOLDER / "models" / "ranker.pt2", FOLDER / name)
    return lambda: print(start("device", command).finish())


def load(name: str, port: int, *, is_quorate: bool) -> None:
    """Finds the capacity, and the highest rate at which 99 % of the answers are right and in time."""
    connections = (1_000 if name == "resnet" else 4_000) if len(CORES) >= 8 else 64
    with start("load", java("LoadGenerator", port, len(LOAD_CORES), connections), LOAD_CORES) as generator:

        def run(
            label: str, kind: str, rate: float, seconds: float, *, invalid: float = 0, shift: int = 0
        ) -> dict[str, float]:
            """A negative rate keeps that many connections busy."""
            line = generator.ask(f"{rate:.0f} {seconds} {invalid} {shift} {FOLDER / f'{name}.{kind}'}")
            print(f"  {label}: {line}")
            return {key: float(value) for key, value in (word.split("=") for word in line.split())}

        busy = -connections * (3 if name == "resnet" else 1) // 4
        run("warm-up", "patient", busy, 10 if is_quorate else 2)
        closed = run("capacity", "patient", busy, 3)
        capacity = closed["good"] + closed["late"]
        for share in (0.97, 0.93, 0.88, 0.8, 0.7, 0.55, 0.4):
            result = run(f"load {share}", "deadline", share * capacity, 3)
            if result["good"] >= 0.99 * result["offered"]:
                break
        run("load 2", "deadline", 2 * capacity, 3)
        if is_quorate:
            run("load 2, no deadline stated", "patient", 2 * capacity, 3)
            run("control, expects another row's answer", "patient", -8, 0.5, shift=1)
            if name != "resnet":
                run(f"load {share}, 1 % invalid", "deadline", share * capacity, 3, invalid=0.01)


def serving(name: str) -> Measurement:
    export("serving", name)
    export("plain", name)

    def measure() -> None:
        print(
            f"the compiled model in a loop: {start('limit', python('serving_peer.py', FOLDER, name, 'limit')).finish()}"
        )
        ours, theirs = free_ports(2)
        command = java(
            "io.quorate.serve.Main", "--torch", sys.prefix, "--port", ours, FOLDER / "models" / f"{name}.pt2"
        )
        print("quorate-serve:")
        with start(f"serve-{name}", command, SERVER_CORES) as server:
            while not is_ready(ours, name):
                if server.process.poll() is not None:
                    raise server.failure()
                time.sleep(0.2)
            load(name, ours, is_quorate=True)
        print("aiohttp:")
        command = python("serving_peer.py", FOLDER, name, theirs, max(1, len(SERVER_CORES) - 2))
        with start(f"aiohttp-{name}", command, SERVER_CORES) as server:
            server.await_ready()
            load(name, theirs, is_quorate=False)

    return measure


def is_ready(port: int, name: str) -> bool:
    with contextlib.suppress(ConnectionError), socket.create_connection(("127.0.0.1", port)) as connection:
        connection.sendall(f"GET /v2/models/{name}/ready HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
        return connection.recv(12).endswith(b"200")
    return False


def attempt(action: Callable[[], object]) -> bool:
    """One failure does not end the other measurements."""
    try:
        action()
    except (RuntimeError, OSError):
        traceback.print_exc(limit=0)
        return False
    return True


def main(wanted: list[str]) -> bool:
    known = [f"{kind}:{name}" for kind, names in PARTS.items() for name in names]
    if unknown := set(wanted) - set(known) - PARTS.keys():
        sys.exit(f"a part must be one of {[*PARTS, *known]}, was {sorted(unknown)}")
    if not shutil.which("nvidia-smi"):
        print("There is no GPU. The networks are tiny, and the figures only rehearse the method.")
    FOLDER.mkdir(parents=True, exist_ok=True)
    kinds = {each.__name__: each for each in (alone, pair, failures, serving, device)}
    chosen = [part.split(":") for part in known if not wanted or {part, part.split(":")[0]} & set(wanted)]
    began = time.monotonic()
    with STACK:
        measurements = {f"{kind}:{name}": kinds[kind](name) for kind, name in chosen}
        results = [attempt(child.finish) for child in EXPORTS.values()] + [
            attempt(child.await_ready) for child in PEERS
        ]
        for part, measure in measurements.items():
            print(f"== {part}, after {time.monotonic() - began:.0f} s")
            results.append(attempt(measure))
    return all(results)


if __name__ == "__main__":
    sys.stdout.reconfigure(line_buffering=True)
    sys.exit(0 if main(sys.argv[2:]) else 1)
