// A thin wrapper around RocksDB's C API: its handles, opened and closed together, and its calls
// with converted errors. It does not use JavaScript and starts no threads.

#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <shared_mutex>
#include <string>
#include <string_view>
#include <vector>

#include "batch.h"
#include "deleted_ranges.h"
#include "failure.h"
#include "options.h"
#include "rocksdb/c.h"

namespace sampan {

// A key for RocksDB's C API. The caller owns the bytes.
struct Key {
  const char* data;
  size_t length;
};

// kCached reads only memory and may fail with kIncomplete. kFull may block on the disk.
enum class ReadTier { kCached, kFull };

// The last reference must be dropped before the store is closed.
using RocksSnapshot = std::shared_ptr<const rocksdb_snapshot_t>;

// What a read sees, and whether the blocks that it loads are added to the block cache.
struct ReadView {
  // Null reads the latest data.
  const rocksdb_snapshot_t* snapshot = nullptr;
  bool fill_cache = true;
};

// The caller destroys the result. Its iterators see all keys in order, whatever their prefixes.
rocksdb_readoptions_t* CreateReadOptions(ReadTier tier, ReadView view);

// Makes a seek skip the memtables and files whose Bloom filters lack its key's prefix (key_prefix.h).
// The iterator then sees only keys with that prefix. It must go forward and ignore range tombstones.
void UsePrefixFilters(rocksdb_readoptions_t* options, bool use);

// Read options for both tiers. They are immutable, so any thread may use them.
class ReadTiers {
 public:
  explicit ReadTiers(ReadView view);
  ~ReadTiers();
  ReadTiers(const ReadTiers&) = delete;
  ReadTiers& operator=(const ReadTiers&) = delete;

  const rocksdb_readoptions_t* Of(ReadTier tier) const {
    return tier == ReadTier::kCached ? cached_ : full_;
  }

 private:
  rocksdb_readoptions_t* const cached_;
  rocksdb_readoptions_t* const full_;
};

// Values pinned in RocksDB's memory for this object's lifetime. Null data means a missing key.
class PinnedValues {
 public:
  explicit PinnedValues(size_t count) : slices_(count, nullptr) {}
  ~PinnedValues();
  PinnedValues(const PinnedValues&) = delete;
  PinnedValues& operator=(const PinnedValues&) = delete;

  size_t Count() const { return slices_.size(); }
  // The values from `count` on must not have been read.
  void Truncate(size_t count) { slices_.resize(count); }
  rocksdb_pinnableslice_t** Slices() { return slices_.data(); }
  const char* Value(size_t index, size_t* length) const {
    return rocksdb_pinnableslice_value(slices_[index], length);
  }

 private:
  std::vector<rocksdb_pinnableslice_t*> slices_;
};

class Store {
 public:
  Store();
  ~Store();
  Store(const Store&) = delete;
  Store& operator=(const Store&) = delete;

  // May block, because it replays the WAL.
  Failure Open(const OpenOptions& options);
  // Syncs unsynced writes and closes; may block. All iterators and snapshots must be freed first.
  void Close();

  // `bytes` must have passed CheckBatch and NoteRanges. Also writes the WAL's buffer to its file.
  Failure Write(std::string_view bytes, bool sync);
  // Writes to the memtables and the WAL's buffer. kIncomplete means that it would have had to wait,
  // and wrote nothing.
  Failure WriteAtOnce(std::string_view bytes);
  // Writes the WAL's buffer to its file, without fsync.
  Failure FlushWal();
  // Reads all keys from one snapshot. Use only ReadTier::kFull, because RocksDB 7.8's MultiGet
  // reads the disk even with the cache-only tier.
  Failure GetMany(size_t family, const rocksdb_readoptions_t* options,
                  const std::vector<Key>& keys, PinnedValues* values);
  // Sets `value` to null if the key does not exist.
  Failure Get(size_t family, const rocksdb_readoptions_t* options, Key key,
              rocksdb_pinnableslice_t** value);
  Failure Flush();
  // Moves files with disjoint keys into the column family, atomically and durably.
  Failure Ingest(size_t family, const std::vector<std::string>& paths);
  // Compacts the files that overlap [first, last] down to the last level. With `rewrite`, that
  // includes the files which are already there. RocksDB's C API reports no failure.
  void Compact(size_t family, const std::string& first, const std::string& last, bool rewrite);
  // Makes running and later calls of Compact return early.
  void CancelCompactions() { rocksdb_disable_manual_compaction(db_); }
  // Estimates the bytes that [lower, upper) takes in SST files, including deleted rows.
  Failure ApproximateSize(size_t family, const std::string& lower, const std::string& upper,
                          uint64_t* bytes);
  Failure Checkpoint(const std::string& directory);
  // Returns false if RocksDB has no such property.
  bool Property(size_t family, const std::string& name, std::string* value);
  // The size of the memtable that takes the column family's writes.
  uint64_t MemtableBytes(size_t family);

  // Rises before and after each write to a buffered WAL's file, so it is odd during one.
  uint64_t WalPhase() const { return wal_phase_; }
  // True if such a write is taking long. Even a cache-only read may then block; see WalIo.
  bool IsWalStalled() const;
  // Never waits for the disk, and neither does dropping the result.
  RocksSnapshot TakeSnapshot();
  // For an iterator that may outlive a flush. `created` is WalPhase from before it was created.
  void DestroyIterator(rocksdb_iterator_t* iterator, uint64_t created);

  rocksdb_t* Handle() { return db_; }
  rocksdb_column_family_handle_t* FamilyHandle(size_t family) { return families_[family]; }
  size_t FamilyCount() const { return families_.size(); }
  // The column family IDs that batches use, in the order of OpenOptions::families.
  const std::vector<uint32_t>& FamilyIds() const { return family_ids_; }

  // Any thread. The result is valid for an iterator or a get that starts after this call, at a
  // snapshot taken before it. On the JavaScript thread it is also valid for the latest data.
  std::shared_ptr<const DeletedRanges> Deleted(size_t family) const;
  // JavaScript thread. Adds a batch's range deletions to Deleted, before the batch is written.
  void NoteRanges(const BatchSummary& batch);
  // JavaScript thread. The DeletedRange::serial of the last batch with range deletions.
  uint64_t RangeSerial() const { return range_serial_; }
  // Flushes the column family's recent range tombstones, and drops from Deleted what no file has.
  // All batches up to `serial` must be written.
  Failure RefreshDeleted(size_t family, uint64_t serial);

 private:
  class WalIo;

  void ReleaseSnapshot(const rocksdb_snapshot_t* snapshot);
  DeletedRanges FindFileTombstones(size_t family);
  Failure FlushFamily(size_t family);
  Failure WriteWith(const rocksdb_writeoptions_t* options, std::string_view bytes);

  std::string path_;
  std::vector<std::string> names_;
  rocksdb_t* db_ = nullptr;
  std::vector<rocksdb_column_family_handle_t*> families_;
  std::vector<uint32_t> family_ids_;
  mutable std::mutex deleted_mutex_;
  std::vector<std::shared_ptr<const DeletedRanges>> deleted_;
  uint64_t range_serial_ = 0;
  // Keeps an older list of files from replacing a newer one.
  std::mutex refresh_mutex_;
  // Shared by the calls that may flush. A flush makes writers wait while it creates a WAL file.
  std::shared_mutex flushing_;
  bool is_wal_buffered_ = false;
  std::atomic<uint64_t> wal_phase_{0};
  std::atomic<std::chrono::steady_clock::time_point> wal_io_began_{};
  std::mutex wal_phase_mutex_;
  // The state at the start of the current IO on the WAL, and its sequence number.
  RocksSnapshot before_wal_io_;
  uint64_t sequence_before_wal_io_ = 0;
  std::vector<const rocksdb_snapshot_t*> unreleased_;
  std::vector<rocksdb_iterator_t*> undestroyed_;
  bool write_failed_ = false;
  rocksdb_writeoptions_t* synced_;
  rocksdb_writeoptions_t* unsynced_;
  rocksdb_writeoptions_t* at_once_;
};

}  // namespace sampan
