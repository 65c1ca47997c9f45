"""Starts a server whose temporary folder is missing. See processes.py for the arguments."""
from processes import TEMPORARY, Server, cleanup, write_model

with cleanup():
    TEMPORARY.rmdir()
    server = Server(write_model(1, 4))
    assert server.code() != 0
    error = server.log.read_text().splitlines()[-1]
    assert error.startswith("error: ") and "cannot load ONNX Runtime" in error and str(TEMPORARY) in error, error
    print("the error names the folder")
