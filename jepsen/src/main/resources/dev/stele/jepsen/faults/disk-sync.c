// SPDX-License-Identifier: Apache-2.0
// Has syncs of one process take longer, or fail, while it runs.
//   gcc -shared -fPIC -O2 -o disk-sync.so disk-sync.c -ldl
//   LD_PRELOAD=…/disk-sync.so JEPSEN_SYNCS=FILE java …
// FILE holds three numbers of 8 bytes: nanoseconds that each takes longer, whether each fails, and how many did either,
// which is counted here.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#define STEP 50000000LL

static volatile int64_t *told;

__attribute__((constructor)) static void begin(void) {
  const char *path = getenv("JEPSEN_SYNCS");
  int file = path ? open(path, O_RDWR | O_CLOEXEC) : -1;
  if (file < 0) return;
  void *mapped = mmap(0, 3 * sizeof *told, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  close(file);
  if (mapped != MAP_FAILED) told = mapped;
}

static int spoilt(void) {
  if (!told || (!told[0] && !told[1])) return 0;
  __atomic_add_fetch(&told[2], 1, __ATOMIC_RELAXED);
  // In steps, so that a sync that hangs returns when the fault is healed.
  for (int64_t slept = 0, left; (left = told[0] - slept) > 0; slept += STEP) {
    struct timespec step = {0, left < STEP ? left : STEP};
    nanosleep(&step, 0);
  }
  if (!told[1]) return 0;
  errno = EIO;
  return 1;
}

int fsync(int file) {
  static int (*real)(int);
  if (!real) real = (int (*)(int))dlsym(RTLD_NEXT, "fsync");
  return spoilt() ? -1 : real(file);
}

int fdatasync(int file) {
  static int (*real)(int);
  if (!real) real = (int (*)(int))dlsym(RTLD_NEXT, "fdatasync");
  return spoilt() ? -1 : real(file);
}
