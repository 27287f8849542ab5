// A thin wrapper around RocksDB's C API: its handles, opened and closed together, and its calls
// with converted errors. It does not use JavaScript and starts no threads.

#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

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

// What a read sees, and whether the blocks that it loads are added to the block cache.
struct ReadView {
  // Null reads the latest data.
  const rocksdb_snapshot_t* snapshot = nullptr;
  bool fill_cache = true;
};

// The caller destroys the result.
rocksdb_readoptions_t* CreateReadOptions(ReadTier tier, ReadView view);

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

  // `bytes` must have passed CheckBatch.
  Failure Write(const std::string& bytes, bool sync);
  // Writes without fsync. kIncomplete means that RocksDB would have stalled and wrote nothing.
  Failure WriteAtOnce(const std::string& bytes);
  // Reads all keys from one snapshot. Use only ReadTier::kFull, because RocksDB 7.8's MultiGet
  // reads the disk even with the cache-only tier.
  Failure GetMany(size_t family, const rocksdb_readoptions_t* options,
                  const std::vector<Key>& keys, PinnedValues* values);
  // Sets `value` to null if the key does not exist.
  Failure Get(size_t family, const rocksdb_readoptions_t* options, Key key,
              rocksdb_pinnableslice_t** value);
  Failure Flush();
  // Compacts the files that overlap [first, last] down to the last level. RocksDB's C API reports
  // no failure.
  void Compact(size_t family, const std::string& first, const std::string& last);
  // Makes running and later calls of Compact return early.
  void CancelCompactions() { rocksdb_disable_manual_compaction(db_); }
  // Estimates the bytes that [lower, upper) takes in SST files, including deleted rows.
  Failure ApproximateSize(size_t family, const std::string& lower, const std::string& upper,
                          uint64_t* bytes);
  Failure Checkpoint(const std::string& directory);
  // Returns false if RocksDB has no such property.
  bool Property(size_t family, const std::string& name, std::string* value);

  rocksdb_t* Handle() { return db_; }
  rocksdb_column_family_handle_t* FamilyHandle(size_t family) { return families_[family]; }
  size_t FamilyCount() const { return families_.size(); }
  // The column family IDs that batches use, in the order of OpenOptions::families.
  const std::vector<uint32_t>& FamilyIds() const { return family_ids_; }

  // True if the column family may contain range tombstones, as found by Open or set by
  // SetRangeDeleted. After Open, use only on the JavaScript thread.
  bool IsRangeDeleted(size_t family) const { return range_deleted_[family]; }
  void SetRangeDeleted(size_t family) { range_deleted_[family] = true; }

 private:
  bool FindRangeDeletions(size_t family);
  Failure WriteWith(const rocksdb_writeoptions_t* options, const std::string& bytes);

  rocksdb_t* db_ = nullptr;
  std::vector<rocksdb_column_family_handle_t*> families_;
  std::vector<uint32_t> family_ids_;
  std::vector<bool> range_deleted_;
  bool write_failed_ = false;
  rocksdb_writeoptions_t* synced_;
  rocksdb_writeoptions_t* unsynced_;
  rocksdb_writeoptions_t* at_once_;
};

}  // namespace sampan
