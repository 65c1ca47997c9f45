"""Runs a split on three members through two rolling restarts and a crash. See processes.py for the arguments."""
import contextlib
import json
import time
from collections import Counter
from http.client import HTTPConnection

from processes import FOLDER, Server, cleanup, free_addresses, quorate, wait_until, write_model

NODES = dict(zip("abc", free_addresses(3)))
FOUNDERS = ",".join(f"{name}={address}" for name, address in NODES.items())
REQUEST = json.dumps({"inputs": [{"name": "x", "datatype": "FP32", "shape": [1, 1], "data": [1]}]})
CRASH_SECONDS = 10
servers = {}
reported = []  # the node, the version and the time of each counted outcome


def call(name, method, path, body=None):
    with contextlib.closing(HTTPConnection(servers[name].address("http"), timeout=60)) as connection:
        connection.request(method, "/v2/" + path, body)
        response = connection.getresponse()
        return response.status, json.load(response)


def start(*names):
    for name in names:
        servers[name] = Server("--node", name, "--founders", FOUNDERS, "--data", FOLDER / name, "--outcomes")
    for name in names:
        wait_until(lambda: call(name, "GET", "health/ready")[0] == 200, f"{name} is ready")


def operate(*arguments):
    command = quorate("--node", ",".join(NODES.values()), *arguments)
    command.succeed()
    return command.log.read_text()


def report(name):
    """Reports one outcome; returns false if the node does not take part in the split yet."""
    status, answer = call(name, "POST", "models/ranker/infer", REQUEST)
    assert status == 200, answer
    receipt = answer.get("parameters", {}).get("receipt", "")
    counted = call(name, "POST", f"models/ranker/outcomes?receipt={receipt}&value={len(reported) % 2}")[1]["counted"]
    if counted:
        reported.append((name, answer["model_version"], time.monotonic()))
    return counted


def traffic(name):
    for _ in range(100):
        wait_until(lambda: report(name), f"{name} counts outcomes")


def shown():
    text = operate("models", "ranker", "--json")
    return Counter({row["version"]: row["count"] for row in json.loads(text[text.index("{"):]).get("outcomes", [])})


def own(is_counted=lambda name, seconds: True):
    return Counter(version for name, version, seconds in reported if is_counted(name, seconds))


with cleanup():
    start(*NODES)
    for version in 1, 2:
        operate("publish", "ranker", version, write_model(version, 1), "--execute")
    operate("release", "ranker", 1, "--execute")
    operate("release", "ranker", 2, "--split", 50, "--execute")
    for name in 2 * list(NODES):
        traffic(name)
        servers[name].process.terminate()
        servers[name].code()
        start(name)
    wait_until(lambda: shown() == own(), "all outcomes are shown")
    print("after two rolling restarts:", dict(own()))

    traffic("a")
    traffic("b")
    crashed = time.monotonic()
    servers["b"].process.kill()
    servers["b"].code()
    start("b")
    safe = own(lambda name, seconds: name != "b" or seconds < crashed - CRASH_SECONDS)
    counts = wait_until(lambda: (now := shown()) >= safe and now, "the outcomes before the crash are shown")
    assert counts <= own(), (counts, own())
    print("after a crash:", dict(counts), "of", dict(own()))
print("the counts match the caller's own")
