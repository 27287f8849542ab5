// Decides which writes may run on the JavaScript thread: those for which RocksDB does no IO.
//
// With OpenOptions::buffer_wal, an unsynced write only adds to the WAL's buffer and to memtables. It
// does IO if that buffer is full, or if an earlier write has filled a memtable or the WAL. After each
// of its own writes, the commit thread allows a few more bytes, if they can cause none of this.

#pragma once

#include <cstddef>
#include <cstdint>

#include "batch.h"
#include "options.h"
#include "store.h"

namespace sampan {

// Owned by the commit thread, and by the JavaScript thread while the commit queue is idle.
class Allowance {
 public:
  Allowance(const OpenOptions& options, Store* store) : options_(options), store_(store) {}

  // Commit thread, when the WAL's buffer is empty. `written` is the size of the batch that it has
  // just written. A failure is that of a write.
  Failure Renew(size_t written);

  // JavaScript thread. Returns true, and counts the batch, if it is allowed.
  bool Take(const BatchSummary& batch, size_t length);

 private:
  bool HasWalRoom();

  const OpenOptions& options_;
  Store* const store_;
  size_t bytes_ = 0;
  // A bit for each column family whose memtable has room, as in BatchSummary::families.
  uint64_t families_ = 0;
  // The size of the WAL files when they were last measured, and what was written since.
  uint64_t wal_measured_ = 0;
  uint64_t wal_written_ = 0;
};

}  // namespace sampan
