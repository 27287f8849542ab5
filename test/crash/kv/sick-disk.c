// A preload library that makes the disk under $SAMPAN_DATA hang, slow down or fill up. The disk's state
// is the first byte of the file $SAMPAN_DATA.disk, which sick-disk.ts changes while the process runs.

#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

enum { HEALTHY = 0, HUNG = 'h', SLOW = 's', NEARLY_FULL = 'n', FULL = 'f' };
enum { POLL_US = 20000, SLOW_SYNC_US = 1000000, NEARLY_FULL_BYTES = 8 << 20 };

static const char healthy = HEALTHY;
static const volatile char *state = &healthy;
static const char *data;

__attribute__((constructor)) static void map_state(void) {
  data = getenv("SAMPAN_DATA");
  if (data == NULL) return;
  char path[PATH_MAX];
  snprintf(path, sizeof path, "%s.disk", data);
  int fd = open(path, O_RDWR | O_CREAT, 0600);
  if (fd < 0 || ftruncate(fd, 1) != 0) abort();
  state = mmap(NULL, 1, PROT_READ, MAP_SHARED, fd, 0);
  if (state == MAP_FAILED) abort();
  close(fd);
}

static bool is_on_disk(int fd) {
  char link[32], path[PATH_MAX] = {0};
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  if (readlink(link, path, sizeof path - 1) < 0) return false;
  size_t length = strlen(data);
  return strncmp(path, data, length) == 0 && (path[length] == '/' || path[length] == '\0');
}

// Waits for as long as the disk would. Returns false, with errno set, if the call must fail.
static bool admit(int fd, bool is_sync) {
  if (*state == HEALTHY || !is_on_disk(fd)) return true;
  while (*state == HUNG) usleep(POLL_US);
  if (is_sync && *state == SLOW) usleep(SLOW_SYNC_US);
  if (is_sync || *state != FULL) return true;
  errno = ENOSPC;
  return false;
}

ssize_t write(int fd, const void *bytes, size_t count) {
  return admit(fd, false) ? syscall(SYS_write, fd, bytes, count) : -1;
}

ssize_t pwrite64(int fd, const void *bytes, size_t count, off64_t offset) {
  return admit(fd, false) ? syscall(SYS_pwrite64, fd, bytes, count, offset) : -1;
}

ssize_t pwrite(int fd, const void *bytes, size_t count, off_t offset) {
  return pwrite64(fd, bytes, count, offset);
}

int fsync(int fd) { return admit(fd, true) ? syscall(SYS_fsync, fd) : -1; }

int fdatasync(int fd) { return admit(fd, true) ? syscall(SYS_fdatasync, fd) : -1; }

int statfs64(const char *path, struct statfs64 *disk) {
  if (syscall(SYS_statfs, path, disk) != 0) return -1;
  if (*state == NEARLY_FULL) disk->f_bfree = disk->f_bavail = NEARLY_FULL_BYTES / disk->f_bsize;
  if (*state == FULL) disk->f_bfree = disk->f_bavail = 0;
  return 0;
}

// The release's Node uses this name.
int statfs(const char *path, struct statfs *disk) { return statfs64(path, (struct statfs64 *)disk); }
