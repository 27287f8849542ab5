#include "store.h"

#include "directories.h"

namespace sampan {

namespace {

constexpr int kBlockCacheTier = 1;

// A cache-only iterator fails with kIncomplete after skipping this many deleted entries in one
// step, because even cached data can block the JavaScript thread for too long.
constexpr uint64_t kSkippedCachedMax = 256;

}  // namespace

rocksdb_readoptions_t* CreateReadOptions(ReadTier tier, ReadView view) {
  rocksdb_readoptions_t* options = rocksdb_readoptions_create();
  if (view.snapshot != nullptr) rocksdb_readoptions_set_snapshot(options, view.snapshot);
  if (!view.fill_cache) rocksdb_readoptions_set_fill_cache(options, 0);
  if (tier == ReadTier::kCached) {
    rocksdb_readoptions_set_read_tier(options, kBlockCacheTier);
    rocksdb_readoptions_set_max_skippable_internal_keys(options, kSkippedCachedMax);
  }
  return options;
}

ReadTiers::ReadTiers(ReadView view)
    : cached_(CreateReadOptions(ReadTier::kCached, view)),
      full_(CreateReadOptions(ReadTier::kFull, view)) {}

ReadTiers::~ReadTiers() {
  rocksdb_readoptions_destroy(cached_);
  rocksdb_readoptions_destroy(full_);
}

PinnedValues::~PinnedValues() {
  for (rocksdb_pinnableslice_t* slice : slices_) {
    if (slice != nullptr) rocksdb_pinnableslice_destroy(slice);
  }
}

Store::Store()
    : synced_(rocksdb_writeoptions_create()),
      unsynced_(rocksdb_writeoptions_create()),
      at_once_(rocksdb_writeoptions_create()) {
  rocksdb_writeoptions_set_sync(synced_, 1);
  rocksdb_writeoptions_set_no_slowdown(at_once_, 1);
}

Store::~Store() {
  rocksdb_writeoptions_destroy(synced_);
  rocksdb_writeoptions_destroy(unsynced_);
  rocksdb_writeoptions_destroy(at_once_);
}

Failure Store::Open(const OpenOptions& options) {
  rocksdb_cache_t* cache = CreateBlockCache(options);
  rocksdb_options_t* rocks = CreateRocksOptions(options, cache);
  std::vector<const char*> names;
  for (const std::string& name : options.families) names.push_back(name.c_str());
  const std::vector<const rocksdb_options_t*> family_options(names.size(), rocks);
  families_.assign(names.size(), nullptr);

  char* message = nullptr;
  db_ = rocksdb_open_column_families(rocks, options.path.c_str(), static_cast<int>(names.size()),
                                     names.data(), family_options.data(), families_.data(),
                                     &message);
  rocksdb_options_destroy(rocks);
  rocksdb_cache_destroy(cache);
  if (Failure failure = TakeFailure(message)) return failure;

  for (rocksdb_column_family_handle_t* family : families_) {
    family_ids_.push_back(rocksdb_column_family_handle_get_id(family));
  }
  for (size_t family = 0; family < families_.size(); family++) {
    range_deleted_.push_back(FindRangeDeletions(family));
  }
  // RocksDB syncs the contents of its directory, but not the directory's entry in its parent.
  if (Failure failure = SyncParent(options.path)) {
    Close();
    return failure;
  }
  return Failure();
}

void Store::Close() {
  if (db_ == nullptr) return;
  // RocksDB asserts that a WAL is never touched again after a failed write.
  if (!write_failed_) {
    char* message = nullptr;
    rocksdb_flush_wal(db_, 1, &message);
    // These writes were never promised to be durable, so a failed sync does not fail the close.
    TakeFailure(message);
  }
  for (rocksdb_column_family_handle_t* family : families_) {
    rocksdb_column_family_handle_destroy(family);
  }
  rocksdb_close(db_);
  db_ = nullptr;
}

Failure Store::Write(const std::string& bytes, bool sync) {
  return WriteWith(sync ? synced_ : unsynced_, bytes);
}

Failure Store::WriteAtOnce(const std::string& bytes) { return WriteWith(at_once_, bytes); }

Failure Store::WriteWith(const rocksdb_writeoptions_t* options, const std::string& bytes) {
  rocksdb_writebatch_t* batch = rocksdb_writebatch_create_from(bytes.data(), bytes.size());
  char* message = nullptr;
  rocksdb_write(db_, options, batch, &message);
  rocksdb_writebatch_destroy(batch);
  Failure failure = TakeFailure(message);
  if (failure && failure.code != Code::kIncomplete) write_failed_ = true;
  return failure;
}

// Opening a database flushes the replayed WAL to SST files, so their properties cover all data.
bool Store::FindRangeDeletions(size_t family) {
  std::string properties;
  if (!Property(family, "rocksdb.aggregated-table-properties", &properties)) return true;
  return properties.find("# range deletions=0;") == std::string::npos;
}

Failure Store::Get(size_t family, const rocksdb_readoptions_t* options, Key key,
                   rocksdb_pinnableslice_t** value) {
  char* message = nullptr;
  *value = rocksdb_get_pinned_cf(db_, options, families_[family], key.data, key.length, &message);
  return TakeFailure(message);
}

Failure Store::GetMany(size_t family, const rocksdb_readoptions_t* options,
                       const std::vector<Key>& keys, PinnedValues* values) {
  std::vector<const char*> data;
  std::vector<size_t> lengths;
  data.reserve(keys.size());
  lengths.reserve(keys.size());
  for (const Key& key : keys) {
    data.push_back(key.data);
    lengths.push_back(key.length);
  }
  std::vector<char*> messages(keys.size(), nullptr);
  rocksdb_batched_multi_get_cf(db_, options, families_[family], keys.size(), data.data(),
                               lengths.data(), values->Slices(), messages.data(),
                               /*sorted_input=*/false);
  Failure first;
  for (char* message : messages) {
    Failure failure = TakeFailure(message);
    if (failure && !first) first = std::move(failure);
  }
  return first;
}

Failure Store::Flush() {
  rocksdb_flushoptions_t* options = rocksdb_flushoptions_create();
  rocksdb_flushoptions_set_wait(options, 1);
  Failure failure;
  for (rocksdb_column_family_handle_t* family : families_) {
    char* message = nullptr;
    rocksdb_flush_cf(db_, options, family, &message);
    failure = TakeFailure(message);
    if (failure) break;
  }
  rocksdb_flushoptions_destroy(options);
  return failure;
}

void Store::Compact(size_t family, const std::string& first, const std::string& last) {
  rocksdb_compactoptions_t* options = rocksdb_compactoptions_create();
  // Automatic compactions must continue meanwhile, or writes would stall.
  rocksdb_compactoptions_set_exclusive_manual_compaction(options, 0);
  rocksdb_compact_range_cf_opt(db_, families_[family], options, first.data(), first.size(),
                               last.data(), last.size());
  rocksdb_compactoptions_destroy(options);
}

Failure Store::ApproximateSize(size_t family, const std::string& lower, const std::string& upper,
                               uint64_t* bytes) {
  const Key from{lower.data(), lower.size()};
  const Key to{upper.data(), upper.size()};
  char* message = nullptr;
  rocksdb_approximate_sizes_cf(db_, families_[family], 1, &from.data, &from.length, &to.data,
                               &to.length, bytes, &message);
  return TakeFailure(message);
}

Failure Store::Checkpoint(const std::string& directory) {
  char* message = nullptr;
  rocksdb_checkpoint_t* checkpoint = rocksdb_checkpoint_object_create(db_, &message);
  if (Failure failure = TakeFailure(message)) return failure;
  // Zero forces a flush, so the checkpoint needs no WAL and includes unsynced writes.
  constexpr uint64_t kLogBytesWithoutFlush = 0;
  rocksdb_checkpoint_create(checkpoint, directory.c_str(), kLogBytesWithoutFlush, &message);
  rocksdb_checkpoint_object_destroy(checkpoint);
  Failure failure = TakeFailure(message);
  // RocksDB reports an existing directory as an invalid argument; to the caller it is an IO error.
  if (failure.code == Code::kInvalid) failure.code = Code::kIo;
  if (failure) return failure;
  return SyncParent(directory);
}

bool Store::Property(size_t family, const std::string& name, std::string* value) {
  char* text = rocksdb_property_value_cf(db_, families_[family], name.c_str());
  if (text == nullptr) return false;
  *value = text;
  rocksdb_free(text);
  return true;
}

}  // namespace sampan
