// The group commit queue. Batches that arrive while a write is in flight are merged into one group,
// which takes one WAL record, one fsync and one result.

#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "answers.h"

namespace sampan {

struct CommitGroup {
  // A complete write batch: a header and the entries of all merged batches, in call order.
  std::string bytes;
  uint32_t count = 0;
  bool sync = false;
  // How much it counts against the queue's limit.
  size_t charge = 0;
  std::vector<napi_deferred> waiters;
};

class CommitQueue {
 public:
  explicit CommitQueue(size_t charge_max);

  // JavaScript thread. Copies a batch that has passed CheckBatch. Returns false if the queue is
  // full. Does not wake the commit thread; see Kick. `waiter` may be null.
  bool Append(const uint8_t* batch, size_t length, uint32_t count, bool sync,
              napi_deferred waiter);

  // JavaScript thread. Wakes the commit thread after the last Append of this event-loop tick.
  // Writers that complete together write again within one tick, so they wait for one fsync, not
  // two.
  void Kick();

  // JavaScript thread. True if nothing is queued or being written. Only this thread appends, so the
  // result holds until it does.
  bool IsIdle();

  // Ends appending. Take returns the remaining groups, then null.
  void Close();

  // Commit thread. Waits for the next group. Returns null once the queue is closed and empty.
  std::unique_ptr<CommitGroup> Take();

  // Commit thread. Releases a written group's charge and reuses its memory.
  void Done(std::unique_ptr<CommitGroup> group);

 private:
  std::unique_ptr<CommitGroup> NewGroup();

  const size_t charge_max_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<std::unique_ptr<CommitGroup>> groups_;
  std::unique_ptr<CommitGroup> spare_;
  size_t charge_ = 0;
  bool kicked_ = false;
  bool closed_ = false;
};

}  // namespace sampan
