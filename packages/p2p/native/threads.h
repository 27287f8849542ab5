// Threads for jobs that wait for the network. libuv's pool is unfit for these, because a few stalled
// peers would stop all file access.

#pragma once
#include "addon.h"

// The size of the memory that a thread lends to its job.
enum { scratch_bytes = 256 * 1024 };

typedef struct Job Job;
struct Job {
  // Runs on a thread of its own.
  void (*run)(Job* job, uint8_t* scratch);
  // Runs on the main thread afterwards, and frees the job.
  void (*finish)(Job* job, napi_env env);
  // Shutting this socket down makes `run` return.
  int socket;
};

// Starts the job at once. Returns false if the system has no thread for it. The caller limits the number
// of jobs.
bool start_job(napi_env env, Job* job);
