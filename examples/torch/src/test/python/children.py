"""The processes of the benchmark, each of which answers lines with lines."""

import contextlib
import os
import signal
import socket
import subprocess
import sys
from pathlib import Path
from typing import Self

CORES = sorted(os.sched_getaffinity(0))
SERVER_CORES = CORES[: max(1, len(CORES) * 3 // 4)]
LOAD_CORES = CORES[len(SERVER_CORES) :] or CORES


class Child:
    """A process group, which ends with its `with` block. Its standard error goes to `log`."""

    def __init__(self, command: list[object], log: Path, cores: list[int] = CORES) -> None:
        self.log = log
        pinned = ["taskset", "-c", ",".join(map(str, cores)), *map(str, command)]
        with log.open("w") as errors:
            self.process = subprocess.Popen(
                pinned, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, text=True, process_group=0
            )

    def send(self, line: object) -> None:
        print(line, file=self.process.stdin, flush=True)

    def read(self) -> str:
        assert self.process.stdout
        if line := self.process.stdout.readline():
            return line.strip()
        raise self.failure()

    def await_ready(self) -> None:
        """Skips the lines that libraries print while they start."""
        while self.read() != "ready":
            pass

    def ask(self, line: object) -> str:
        self.send(line)
        return self.read()

    def finish(self) -> str:
        output = self.process.communicate()[0]
        if self.process.returncode:
            raise self.failure(output)
        return output.strip()

    def failure(self, output: str = "") -> RuntimeError:
        return RuntimeError(
            f"{self.log.stem} has ended with {self.process.wait()}: {output}\n{self.log.read_text()[-2500:]}"
        )

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()


def python(script: str, *arguments: object) -> list[object]:
    return [sys.executable, "-B", "-W", "ignore", Path(__file__).with_name(script), *arguments]


def java(main: str, *arguments: object) -> list[object]:
    name = main if "." in main else f"io.quorate.examples.torch.{main}"
    return ["java", "--enable-native-access=ALL-UNNAMED", name, *arguments]


def free_ports(count: int) -> list[int]:
    with contextlib.ExitStack() as stack:
        return [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]
