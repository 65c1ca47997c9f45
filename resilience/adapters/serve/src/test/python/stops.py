"""Stops a server while clients send valid and unknown ids. See processes.py for the arguments."""
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from processes import FOLDER, SMALL_JVM, Server, cleanup, post, wait_until, write_graph

ENDED_BY_SIGTERM = 143


def call_until_closed(address, index, results):
    try:
        while True:
            results.append(post(address, "table", [index]))
            time.sleep(0.01)
    except ConnectionError:
        return


with ThreadPoolExecutor(4) as clients, cleanup():
    write_graph("table", "(int64[n] x) => (int64[n] y) <int64[2] w = {7, 8}> { y = Gather(w, x) }")
    for stop in range(int(sys.argv[4])):
        flags = [*SMALL_JVM, "-XX:-CreateCoredumpOnCrash", f"-XX:ErrorFile={FOLDER}/crash.txt"]
        server = Server(FOLDER / "table.onnx", "--drain", "1s", flags=flags)
        good, bad = [], []
        loops = [clients.submit(call_until_closed, server.address("http"), *kind) for kind in 2 * [(1, good), (5, bad)]]
        wait_until(lambda: min(len(good), len(bad)) > 5, "both kinds of requests are answered")
        before = len(bad)
        server.process.terminate()
        assert server.code() == ENDED_BY_SIGTERM, f"the server ended with code {server.code()}"
        for loop in loops:
            loop.result()
        assert all(result == (200, [8]) for result in good), good
        assert all(status == 400 for status, error in bad), bad
        print(f"stop {stop + 1}: {len(bad) - before} bad requests were refused during the drain")
    print("every stop was orderly")
