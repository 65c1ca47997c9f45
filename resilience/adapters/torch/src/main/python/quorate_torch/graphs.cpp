// Records and replays CUDA graphs. PyTorch's C interface lacks them, and only PyTorch's own graphs
// reserve their memory and renew the seeds of dropout. Each function returns null, or its error.
#include <ATen/cuda/CUDAGraph.h>

#include <exception>
#include <string>

namespace {
template <typename Action>
const char* attempt(Action action) {
  thread_local std::string error;
  try {
    action();
    return nullptr;
  } catch (const std::exception& failure) {
    error = failure.what();
    return error.c_str();
  }
}
}  // namespace

extern "C" {
const char* quorate_graph_create(at::cuda::CUDAGraph** graph) {
  return attempt([&] { *graph = new at::cuda::CUDAGraph(); });
}

const char* quorate_graph_begin(at::cuda::CUDAGraph* graph) {
  return attempt([&] { graph->capture_begin({0, 0}, cudaStreamCaptureModeThreadLocal); });
}

const char* quorate_graph_end(at::cuda::CUDAGraph* graph) {
  return attempt([&] { graph->capture_end(); });
}

const char* quorate_graph_replay(at::cuda::CUDAGraph* graph) {
  return attempt([&] { graph->replay(); });
}

const char* quorate_graph_delete(at::cuda::CUDAGraph* graph) {
  return attempt([&] { delete graph; });
}
}
