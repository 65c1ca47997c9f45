// Stands in for NVIDIA's driver: one GPU of the architecture sm86, with 5 GiB of free memory. It
// computes nothing. The variable INIT_RESULT is the result of cuInit.
#include <stddef.h>
#include <stdlib.h>

static int context;
static __thread void* current;

int cuInit(unsigned flags) { return atoi(getenv("INIT_RESULT")); }

int cuDevicePrimaryCtxRetain(void** result, int device) {
  *result = &context;
  return 0;
}

int cuCtxSetCurrent(void* chosen) {
  current = chosen;
  return 0;
}

int cuStreamSynchronize(void* stream) { return 0; }

int cuDeviceGetAttribute(int* result, int attribute, int device) {
  *result = attribute == 75 ? 8 : attribute == 76 ? 6 : -1;
  return 0;
}

// As the real function, this one fails without a context.
int cuMemGetInfo_v2(size_t* free, size_t* total) {
  *free = (size_t)5 << 30;
  *total = (size_t)8 << 30;
  return current == &context ? 0 : 201;
}

int cuGetErrorString(int code, const char** text) {
  *text = "the driver's words";
  return 0;
}
