"""Serves the models in the folder MODELS with FastAPI, orjson and ONNX Runtime.

/plain computes each request by itself. /batched joins the requests of one turn of the event loop.
"""
import asyncio
import os

import numpy
import onnxruntime
import orjson
from fastapi import FastAPI, Request, Response

options = onnxruntime.SessionOptions()
options.intra_op_num_threads = 1
sessions = {
    name: onnxruntime.InferenceSession(f"{os.environ['MODELS']}/{name}.onnx", options) for name in ("dense", "ranker")
}
waiting = {name: [] for name in sessions}
app = FastAPI()


async def read(request):
    tensor = orjson.loads(await request.body())["inputs"][0]
    return numpy.array(tensor["data"], numpy.float32).reshape(tensor["shape"])


def answer(name, y):
    outputs = [{"name": "y", "datatype": "FP32", "shape": y.shape, "data": y.ravel()}]
    body = orjson.dumps({"model_name": name, "outputs": outputs}, option=orjson.OPT_SERIALIZE_NUMPY)
    return Response(body, media_type="application/json")


def compute(name):
    batch, waiting[name] = waiting[name], []
    y = sessions[name].run(None, {"x": numpy.concatenate([x for x, _ in batch])})[0]
    start = 0
    for x, result in batch:
        result.set_result(y[start:start + len(x)])
        start += len(x)


@app.post("/plain/{name}")
async def plain(name: str, request: Request):
    return answer(name, sessions[name].run(None, {"x": await read(request)})[0])


@app.post("/batched/{name}")
async def batched(name: str, request: Request):
    x = await read(request)
    loop = asyncio.get_running_loop()
    if not waiting[name]:
        loop.call_soon(compute, name)
    result = loop.create_future()
    waiting[name].append((x, result))
    return answer(name, await result)
