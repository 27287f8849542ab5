// A preload library that lets a test switch disk failures on and off.
//
// While the file $FAILING_DISK exists and holds "<errno> <what>", calls of the kind `what` ("write"
// or "sync") on write-ahead logs (files named *.log) fail with the errno. While it holds "1 read",
// reads of SST files hang, and create the file $FAILING_DISK.hung.
//
// With "1 hang", writes to those logs hang in the same way. With that or with "1 watch", such a write
// on the main thread aborts the process.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static int has_extension(int descriptor, const char* extension) {
  char link[64];
  char path[4096];
  snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
  ssize_t length = readlink(link, path, sizeof path - 1);
  if (length < 4) return 0;
  return memcmp(path + length - 4, extension, 4) == 0;
}

static int failure(int descriptor, const char* extension, const char* what) {
  const char* name = getenv("FAILING_DISK");
  if (name == NULL || access(name, R_OK) != 0 || !has_extension(descriptor, extension)) return 0;
  FILE* file = fopen(name, "r");
  if (file == NULL) return 0;
  int number = 0;
  char kind[16] = "";
  int fields = fscanf(file, "%d %15s", &number, kind);
  fclose(file);
  return fields == 2 && strcmp(kind, what) == 0 ? number : 0;
}

static void hang(int descriptor, const char* extension, const char* what) {
  if (failure(descriptor, extension, what) == 0) return;
  char sign[4096];
  snprintf(sign, sizeof sign, "%s.hung", getenv("FAILING_DISK"));
  close(creat(sign, 0600));
  while (failure(descriptor, extension, what) != 0) usleep(1000);
}

ssize_t write(int descriptor, const void* bytes, size_t count) {
  static ssize_t (*next)(int, const void*, size_t);
  if (next == NULL) *(void**)&next = dlsym(RTLD_NEXT, "write");
  int is_watched = failure(descriptor, ".log", "hang") || failure(descriptor, ".log", "watch");
  if (is_watched && gettid() == getpid()) abort();
  hang(descriptor, ".log", "hang");
  int number = failure(descriptor, ".log", "write");
  if (number == 0) return next(descriptor, bytes, count);
  errno = number;
  return -1;
}

ssize_t pread(int descriptor, void* bytes, size_t count, off_t offset) {
  static ssize_t (*next)(int, void*, size_t, off_t);
  if (next == NULL) *(void**)&next = dlsym(RTLD_NEXT, "pread");
  hang(descriptor, ".sst", "read");
  return next(descriptor, bytes, count, offset);
}

int fdatasync(int descriptor) {
  static int (*next)(int);
  if (next == NULL) *(void**)&next = dlsym(RTLD_NEXT, "fdatasync");
  int number = failure(descriptor, ".log", "sync");
  if (number == 0) return next(descriptor);
  errno = number;
  return -1;
}
