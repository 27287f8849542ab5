// The thread pool for blocking work: uncached reads, flushes and checkpoints. Threads start on
// demand.

#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

#include "failure.h"

namespace sampan {

// kFirst passes the waiting tasks, even if the queue is full.
enum class Turn { kLast, kFirst };

class ReadPool {
 public:
  ReadPool(size_t threads_max, size_t tasks_max);
  ReadPool(const ReadPool&) = delete;
  ReadPool& operator=(const ReadPool&) = delete;

  // JavaScript thread. After a failure the task will not run.
  Failure Run(std::function<void()> task, Turn turn);

  // Finishes the queued tasks and joins the threads. Call once, after the last Run, from a thread
  // outside the pool.
  void Drain();

 private:
  void Work();

  const size_t threads_max_;
  const size_t tasks_max_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<std::function<void()>> tasks_;
  std::vector<std::thread> threads_;
  size_t idle_ = 0;
  bool draining_ = false;
};

}  // namespace sampan
