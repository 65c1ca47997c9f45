/* Makes each sync of a process take SYNC_MICROS longer, 2,000 by default, as on a cloud's network disk:
 *
 *     cc -O2 -shared -fPIC -o slow-sync.so slow-sync.c -ldl && LD_PRELOAD=$PWD/slow-sync.so java ...
 *
 * The syncs of different threads overlap. Writes to a file that was opened with O_SYNC or O_DSYNC are not delayed. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

static int (*next_fsync)(int), (*next_fdatasync)(int), (*next_msync)(void *, size_t, int);
static useconds_t added_micros;

__attribute__((constructor)) static void load(void) {
  const char *setting = getenv("SYNC_MICROS");
  added_micros = setting ? atoi(setting) : 2000;
  next_fsync = dlsym(RTLD_NEXT, "fsync");
  next_fdatasync = dlsym(RTLD_NEXT, "fdatasync");
  next_msync = dlsym(RTLD_NEXT, "msync");
}

int fsync(int file) {
  usleep(added_micros);
  return next_fsync(file);
}

int fdatasync(int file) {
  usleep(added_micros);
  return next_fdatasync(file);
}

int msync(void *start, size_t length, int flags) {
  usleep(added_micros);
  return next_msync(start, length, flags);
}
