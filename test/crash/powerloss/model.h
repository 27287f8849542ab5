// Tracks what the disk would hold after a power loss while a program runs. hooks.c reports every
// libc call that changes files below one root, and model.c journals what a later restore needs,
// outside the root. The program may be killed at any time, because the journal survives in the page
// cache.
//
// Three kinds of facts, one per line of `journal` (paths relative to the root, percent-encoded):
//
//   create PATH · mkdir PATH · rmdir PATH · unlink SAVED PATH · rename SAVED|- FROM TO · link FROM TO
//       a change of names, written before it is made, numbered 0, 1, 2, … in this order.
//       SAVED is the number of a hard link below `saved/` that keeps the inode that lost its name
//   failed
//       the change of names before this line was not made
//   syncdir COUNT PATH
//       of the first COUNT changes of names, those in this directory are durable
//
//   file INODE SIZE PATH
//       from here on this inode is written to; its first SIZE bytes are durable
//   undo INODE GENERATION OFFSET LENGTH POSITION
//       durable bytes are about to be overwritten or cut off; they are kept in `undo` at POSITION
//   sync INODE GENERATION SIZE
//       what was written up to this generation is durable, as is this size
//
//   writes COUNT
//       calls that wrote bytes, noted when the program ends by itself
//
// So a file that only grows costs one line per fsync, however large it is.

#ifndef POWERLOSS_MODEL_H
#define POWERLOSS_MODEL_H

#include <dirent.h>
#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/types.h>
#include <sys/uio.h>

/** The libc functions that the hooks wrap. */
struct real_calls {
  int (*openat)(int, const char *, int, ...);
  FILE *(*fopen)(const char *, const char *);
  int (*fclose)(FILE *);
  int (*closedir)(DIR *);
  int (*close)(int);
  int (*dup)(int);
  int (*dup2)(int, int);
  int (*dup3)(int, int, int);
  int (*fcntl)(int, int, ...);
  ssize_t (*write)(int, const void *, size_t);
  ssize_t (*writev)(int, const struct iovec *, int);
  ssize_t (*pwrite)(int, const void *, size_t, off_t);
  ssize_t (*pwritev)(int, const struct iovec *, int, off_t);
  ssize_t (*pwritev2)(int, const struct iovec *, int, off_t, int);
  int (*ftruncate)(int, off_t);
  int (*fallocate)(int, int, off_t, off_t);
  int (*posix_fallocate)(int, off_t, off_t);
  int (*fsync)(int);
  int (*fdatasync)(int);
  int (*renameat2)(int, const char *, int, const char *, unsigned);
  int (*linkat)(int, const char *, int, const char *, int);
  int (*symlinkat)(const char *, int, const char *);
  int (*unlinkat)(int, const char *, int);
  int (*mkdirat)(int, const char *, mode_t);
  void *(*mmap)(void *, size_t, int, int, int, off_t);
  ssize_t (*sendfile)(int, int, off_t *, size_t);
  ssize_t (*copy_file_range)(int, off_t *, int, off_t *, size_t, unsigned);
  long (*syscall)(long, ...);
};

const struct real_calls *real(void);

/** An inode below the root, or a directory. Lives as long as the process. */
struct node;

/** Makes a path relative to the root, which is ".". Returns false if it is outside. */
bool model_path(int dirfd, const char *path, char relative[PATH_MAX]);

/** The following functions require the lock. */
void model_lock(void);
void model_unlock(void);

/** Journals a directory change before it is made. `model_failed` retracts the latest one. */
void model_create(const char *path);
void model_mkdir(const char *path);
void model_rmdir(const char *path);
void model_unlink(const char *path);
void model_rename(const char *from, const char *to);
void model_link(const char *from, const char *to);
void model_failed(void);

/** Registers an opened file or directory, either newly created or existing. */
struct node *model_opened(int fd, const char *path, bool created, bool writable);

/** Saves the durable bytes of [offset, end), which are about to change. */
void model_save(struct node *node, int fd, off_t offset, off_t end);

/** A sync has two steps: what it covers is fixed before the call, and marked durable after it. */
struct sync_point {
  uint64_t generation;
  off_t size;
  uint64_t changes;
};
struct sync_point model_sync_start(struct node *node, int fd);
void model_sync_done(struct node *node, struct sync_point point);

void model_writes(uint64_t count);

/** Returns true if POWERLOSS_IGNORE disables this sync. */
bool model_is_ignored(const struct node *node);

/** Ends the program with an error message, because the model does not support the call. */
_Noreturn void model_unsupported(const char *what, const char *path);

#endif
