"""Runs two members without models, and a replica. See processes.py for the arguments."""
import contextlib
import re
import time
from http.client import HTTPConnection

from processes import FOLDER, TIMEOUT_SECONDS, Server, cleanup, free_addresses, quorate, wait_until, write_model

# A member that serves models stops waiting for its cluster after 3 s.
OBSERVED_SECONDS = 5


def is_ready(server):
    with contextlib.closing(HTTPConnection(server.address("http"), timeout=TIMEOUT_SECONDS)) as connection:
        connection.request("GET", "/v2/health/ready")
        return connection.getresponse().status == 200


def member(name):
    return Server("--node", name, "--founders", f"a={addresses[0]},b={addresses[1]}", "--no-models",
                  "--data", FOLDER / name, "--rights", rights)


def logs():
    return "".join(each.log.read_text() for each in members)


with cleanup():
    addresses = free_addresses(2)
    rights = FOLDER / "rights.conf"
    rights.write_text("operators *\n")
    members = [member("a"), member("b")]
    replica = Server("--join", addresses[0])
    wait_until(lambda: all(map(is_ready, members)), "the members are ready")
    quorate("publish", "ranker", 1, write_model(1, 4), "--execute", "--node", addresses[0]).succeed()
    quorate("release", "ranker", 1, "--execute", "--node", addresses[0]).succeed()
    actions = set(re.findall(r'operator=\S+ action="(\w+)"', logs()))
    assert {"publish", "release"} <= actions and "outcome" not in actions, actions
    rights.write_text("operators ada\n")
    wait_until(lambda: "rights reloaded" in logs(), "the rights are reloaded")
    print("actions and reloads are logged, and polls are not")

    for each in [replica, *members]:
        each.process.kill()
        each.code()
    alone = member("a")
    alone.address("http")
    end = time.monotonic() + OBSERVED_SECONDS
    wait_until(lambda: is_ready(alone) or time.monotonic() > end, "the observation ends")
    assert not is_ready(alone), "a member is ready without a majority"
    member("b")
    wait_until(lambda: is_ready(alone), "the member has rejoined")
    print("a member is ready only with a majority")
