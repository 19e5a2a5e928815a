// Preloaded into the programs under test: fsync and fdatasync take DELAY_MS longer. slowdown.ts compiles it.
#define _GNU_SOURCE
#include <errno.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

// The delay comes first, so a process that is killed during it has not synced its data.
static int sync_after_delay(long number, int fd) {
  struct timespec remaining = {.tv_sec = DELAY_MS / 1000, .tv_nsec = DELAY_MS % 1000 * 1000000L};
  while (clock_nanosleep(CLOCK_MONOTONIC, 0, &remaining, &remaining) == EINTR) continue;
  return syscall(number, fd);
}

int fsync(int fd) { return sync_after_delay(SYS_fsync, fd); }

int fdatasync(int fd) { return sync_after_delay(SYS_fdatasync, fd); }
