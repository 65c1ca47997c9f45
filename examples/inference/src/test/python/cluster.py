"""Releases models of 200 MB on three processes of quorate-serve.jar, while tritonclient calls each without a pause.

Arguments: quorate-serve.jar, quorate-cli.jar, and a folder for a temporary 4 GB. Exits with 1 if a call to a running
node fails, or if a wrong answer reaches a user outside the canary's share.
"""
import collections
import itertools
import json
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

import numpy as np
import onnx
import tritonclient.http as http
from onnx import TensorProto, helper, numpy_helper

SERVE, CLI, PARENT = sys.argv[1:]
ROWS, WIDTH, USERS, CANARY_PERCENT = 200_000, 256, 1_000, 5
PATIENCE_SECONDS = 600

Path(PARENT).mkdir(parents=True, exist_ok=True)
folder = Path(tempfile.mkdtemp(dir=PARENT))
began = time.monotonic()
lock = threading.Lock()
answers = collections.Counter()
failures = []
users_of = collections.defaultdict(set)
nodes = {}


def table(version):
    """The embeddings of a version. Each is its row plus a tenth of the version, so that an answer proves its origin."""
    rows = np.arange(ROWS, dtype=np.float32) + np.float32(version / 10)
    return np.repeat(rows[:, None], WIDTH, axis=1)


def write(name, embeddings):
    graph = helper.make_graph(
        [helper.make_node("Gather", ["table", "item"], ["embedding"])],
        "ranker",
        [helper.make_tensor_value_info("item", TensorProto.INT64, [None])],
        [helper.make_tensor_value_info("embedding", TensorProto.FLOAT, [None, WIDTH])],
        [numpy_helper.from_array(embeddings, "table")],
    )
    onnx.save(helper.make_model(graph), folder / name)
    return folder / name


def free_ports(count):
    """Ports below the range from which the system serves outgoing connections."""
    ports = []
    for port in itertools.count(24_100):
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
        ports.append(port)
        if len(ports) == count:
            return ports


def wait_until(condition, what):
    end = time.monotonic() + PATIENCE_SECONDS
    while not (result := condition()):
        assert time.monotonic() < end, f"timed out: {what}"
        time.sleep(0.05)
    return result


class Node:
    """One process, and a client that calls it from the moment when it reports that it is ready."""

    def __init__(self, name, expects_model=True):
        self.name, self.calls, self.is_running = name, 0, True
        with open(folder / f"{name}.log", "a") as log:
            self.process = subprocess.Popen(
                ["java", "-Xmx256m", "-XX:+ExitOnOutOfMemoryError", f"-Djava.io.tmpdir={folder}", "-jar", SERVE]
                + ["--node", name, "--founders", founders, "--data", folder / name, "--port", str(web[name])],
                stdout=log, stderr=log)
        self.caller = threading.Thread(target=self.call, args=(expects_model,), daemon=True)
        self.caller.start()
        nodes[name] = self

    def call(self, expects_model):
        client = http.InferenceServerClient(f"127.0.0.1:{web[self.name]}")
        while self.is_running:
            try:
                if client.is_server_ready() and (expects_model or client.is_model_ready("ranker")):
                    break
            except OSError:
                pass  # The port is not open yet.
            time.sleep(0.1)
        random = np.random.default_rng(web[self.name])
        while self.is_running:
            user, item = random.integers(USERS), random.integers(ROWS)
            request = http.InferInput("item", [1], "INT64").set_data_from_numpy(np.array([item]))
            try:
                result = client.infer("ranker", [request], headers={"Quorate-User": f"user{user}"})
                version = result.get_response()["model_version"]
                expected = -1 if version == "wrong" else np.float32(item) + np.float32(int(version) / 10)
                assert (result.as_numpy("embedding") == expected).all(), f"version {version} gave another answer"
                with lock:
                    self.calls += 1
                    answers[version] += 1
                    users_of[version].add(user)
            except Exception as failure:
                if self.is_running:
                    failures.append(f"{self.name}: {failure!r}")
        client.close()

    def kill(self):
        self.is_running = False
        self.process.kill()
        self.process.wait()
        self.caller.join()


def begin(*arguments):
    addresses = ",".join(f"127.0.0.1:{peer[name]}" for name, node in nodes.items() if node.is_running)
    command = ["java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-jar", CLI, *map(str, arguments), "--node", addresses]
    return subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def finish(command, code=0):
    output = command.communicate(timeout=PATIENCE_SECONDS)[0]
    assert command.returncode == code, f"{command.args[5:]} ended with {command.returncode}:\n{output}"
    return output


def quorate(*arguments, code=0):
    return finish(begin(*arguments), code)


def await_health():
    def is_healthy():
        doctor = begin("doctor")
        doctor.communicate(timeout=PATIENCE_SECONDS)
        return doctor.returncode == 0

    wait_until(is_healthy, "doctor finds no problem")


def report(event, version):
    """Waits until each running node has answered 200 further calls, and checks that all get this version."""
    def await_calls():
        before = {node: node.calls for node in nodes.values() if node.is_running}
        wait_until(lambda: failures or all(node.calls >= calls + 200 for node, calls in before.items()), event)
        assert not failures, f"{len(failures)} calls failed: {failures[:5]}"
        with lock:
            return answers.copy()

    def has_settled():
        earlier = await_calls()
        return set(await_calls() - earlier) == {version}

    wait_until(has_settled, f"all calls get version {version}")
    print(f"{time.monotonic() - began:4.0f} s  {event:<58} {answers.total():7} answers, {len(failures)} failed", flush=True)


def play():
    for name in peer:
        Node(name, expects_model=False)
    files = {"1": write("1.onnx", table(1)), "2": write("2.onnx", table(2))}
    await_health()
    quorate("publish", "ranker", "1", files["1"], "--execute")
    quorate("release", "ranker", "1", "--execute")
    report(f"version 1 of {files['1'].stat().st_size / 1e6:.0f} MB is released", "1")

    quorate("publish", "ranker", "2", files["2"], "--execute")
    locks = json.loads(quorate("locks", "--json"))["locks"]
    holder = next(row["holder"] for row in locks if row["lock"].endswith("quorate-models"))
    releasing = nodes[re.match(r"\w+", holder)[0]]
    release = begin("release", "ranker", "2", "--step-time", "5s", "--execute")
    wait_until(lambda: len(users_of["2"]) > 0.1 * USERS or release.poll() is not None, "the second step")
    assert release.poll() is None, finish(release)
    releasing.kill()
    finish(release)
    report(f"version 2 is released, with {releasing.name} killed halfway", "2")
    Node(releasing.name)
    report(f"{releasing.name} runs again", "2")

    await_health()
    replaced = next(name for name in peer if name != releasing.name)
    nodes[replaced].kill()
    shutil.rmtree(folder / replaced)
    Node(replaced)
    report(f"{replaced} has a new disk", "2")

    await_health()
    (folder / "broken.onnx").write_bytes(files["1"].read_bytes()[:100_000_000])
    quorate("publish", "ranker", "broken", folder / "broken.onnx", "--execute")
    assert "Rolled back" in quorate("release", "ranker", "broken", "--execute", code=1)
    report("a truncated file is rolled back", "2")

    # The check finds the NaN of each fifth row, but not the other rows' wrong numbers.
    wrong = np.full((ROWS, WIDTH), -1, dtype=np.float32)
    wrong[::5] = np.nan
    quorate("publish", "ranker", "wrong", write("wrong.onnx", wrong), "--execute")
    assert "Rolled back" in quorate("release", "ranker", "wrong", "--execute", code=1)
    misled = len(users_of["wrong"])
    report(f"wrong answers reach {misled} of {USERS} users, and are rolled back", "2")
    # Users are assigned by a hash, so the share is only about 5 %: this allows four standard deviations.
    share = USERS * CANARY_PERCENT / 100
    assert 0 < misled <= share + 4 * share**0.5, f"{misled} users got the wrong version"

    quorate("backup", folder / "backup")
    report("a backup is written", "2")
    for node in list(nodes.values()):
        node.kill()
        shutil.rmtree(folder / node.name)
    for name in peer:
        Node(name, expects_model=False)
    await_health()
    quorate("restore", folder / "backup", "--from-cluster", "quorate", "--execute")
    report("a new cluster serves the backup", "2")


ports = free_ports(6)
peer, web = dict(zip("abc", ports)), dict(zip("abc", ports[3:]))
founders = ",".join(f"{name}=127.0.0.1:{port}" for name, port in peer.items())
try:
    play()
finally:
    for each in nodes.values():
        each.kill()
    for each in folder.glob("*.log"):
        shutil.copy(each, PARENT)
    shutil.rmtree(folder)
