"""Replaces all replicas of a cluster with TLS during a release. See processes.py for the arguments.

Each replica has one client for HTTP and one for gRPC. Like a balancer, a client follows the replica's readiness, and
lags behind it. It repeats no request.
"""
import collections
import itertools
import signal
import threading
import time

from processes import FOLDER, TEMPORARY, Server, certificate, cleanup, free_addresses, infer, quorate, wait_until, write_model

import tritonclient.grpc as grpc
import tritonclient.http as http

WIDTH = 512
PROTOCOLS = {"http": http, "grpc": grpc}
failures = []


class Replica(Server):
    def __init__(self, zone):
        super().__init__("--join", ",".join(addresses), "--zone", zone, "--drain", "3s", *shared, *rights)
        self.versions = {name: [] for name in PROTOCOLS}
        self.callers = [threading.Thread(target=self.call, args=[name], daemon=True) for name in PROTOCOLS]
        for caller in self.callers:
            caller.start()

    def call(self, name):
        try:
            with PROTOCOLS[name].InferenceServerClient(self.address(name)) as client:
                wait_until(client.is_server_ready, "the replica is ready")
                users = itertools.cycle(range(1, 1000))
                is_ready = True
                while is_ready:
                    is_ready = client.is_server_ready()
                    for user in itertools.islice(users, 10):
                        self.versions[name].append(infer(PROTOCOLS[name], client, WIDTH, user))
                        time.sleep(0.02)
        except Exception as failure:
            failures.append(f"{name}: {failure!r}")

    def await_answers(self, condition, event):
        wait_until(lambda: failures or all(map(condition, self.versions.values())), event)
        assert not failures, failures

    def await_exit(self):
        assert self.code() == 128 + signal.SIGTERM
        for caller in self.callers:
            caller.join()
        assert not failures, failures


def command(identity, *arguments):
    return quorate(*arguments, "--node", ",".join(addresses), *identity)


def replace(old, zone):
    new = Replica(zone)
    old.process.terminate()
    new.await_answers(len, "the new replica answers")
    old.await_exit()
    assert release.is_running(), f"the release ended before the replacement: {release.log.read_text()}"
    return new


with cleanup():
    addresses = free_addresses(3)
    operator, shared = certificate("ada"), certificate("replica")
    (FOLDER / "rights").write_text("members member-*\noperators ada\nclient replica write service/quorate.models\n")
    rights = ["--rights", FOLDER / "rights"]
    founders = ",".join(f"member-{zone}={address}" for zone, address in zip("abc", addresses))
    members = [
        Server("--node", f"member-{zone}", "--founders", founders, "--data", FOLDER / zone, "--zone", zone,
               *([] if zone == "a" else ["--no-models"]), *certificate(f"member-{zone}"), *rights)
        for zone in "abc"]
    for member in members:
        with http.InferenceServerClient(member.address("http")) as probe:
            wait_until(probe.is_server_ready, "the member is ready")
    wait_until(lambda: command(operator, "doctor").code() == 0, "the cluster is healthy")
    for version in 1, 2:
        command(operator, "publish", "ranker", version, write_model(version, WIDTH), "--execute").succeed()
    command(operator, "release", "ranker", 1, "--execute").succeed()
    first, second = Replica("a"), Replica("b")
    for replica in first, second:
        replica.await_answers(len, "the first replicas answer")

    for action in ["release", "ranker", 2], ["publish", "ranker", 3, write_model(3, WIDTH)]:
        refused = command(shared, *action, "--execute")
        assert refused.code() != 0 and "not an operator" in refused.log.read_text(), refused.log.read_text()
    print("the shared certificate cannot publish or release")

    release = command(operator, "release", "ranker", 2, "--step-time", "25s", "--execute")
    third = replace(first, "a")
    second.await_answers(lambda versions: 2 in versions or not release.is_running(), "users get the candidate")
    fourth = replace(second, "b")
    release.succeed()
    for replica in third, fourth:
        replica.await_answers(lambda versions: versions[-100:] == [2] * 100, "all users get version 2")
    third.process.terminate()
    third.await_exit()
    assert len(list(TEMPORARY.glob("quorate-replica-*"))) == 1, "only the running replica may have a scratch folder"
    for name in PROTOCOLS:
        answers = collections.Counter(v for each in (first, second, third, fourth) for v in each.versions[name])
        print(f"{name}: {answers[1]} answers of version 1, {answers[2]} of version 2")
    print("no request has failed")

    # The control: without an orderly exit, both clients report a failure.
    fourth.process.kill()
    wait_until(lambda: len(failures) == 2, "the clients notice a killed replica")
