#include "table_writer.h"

#include <algorithm>
#include <utility>

#include "versions.h"

namespace sampan {

namespace {

// One byte, one memcomparable group and a timestamp.
constexpr size_t kVersionKeyBytesMin = 1 + 9 + kTimestampBytes;
// Rows that compress very well would otherwise occupy a thread for long.
constexpr uint64_t kRowBytesPerFileByteMax = 8;
// A file's Bloom filter is built in memory, from eight bytes for each row.
constexpr uint64_t kTableRowsMax = 1'000'000;
constexpr size_t kCopyReadaheadBytes = 1 << 20;

uint64_t TimestampAtEnd(std::string_view key) {
  uint64_t inverted = 0;
  for (const char byte : key.substr(key.size() - kTimestampBytes)) {
    inverted = inverted << 8 | static_cast<uint8_t>(byte);
  }
  return ~inverted;
}

}  // namespace

TableWriter::TableWriter(const OpenOptions& options, size_t family, std::string path)
    : path_(std::move(path)),
      has_versions_(options.families[family].has_versions),
      env_(rocksdb_envoptions_create()),
      options_(CreateFamilyOptions(options, options.families[family], nullptr)),
      writer_(rocksdb_sstfilewriter_create(env_, options_)) {}

TableWriter::~TableWriter() {
  rocksdb_sstfilewriter_destroy(writer_);
  rocksdb_options_destroy(options_);
  rocksdb_envoptions_destroy(env_);
}

Failure TableWriter::Add(std::string_view key, std::string_view value) {
  char* message = nullptr;
  if (summary_.rows == 0) {
    rocksdb_sstfilewriter_open(writer_, path_.c_str(), &message);
    if (message != nullptr) return TakeFailure(message);
    summary_.first = key;
  }
  rocksdb_sstfilewriter_put(writer_, key.data(), key.size(), value.data(), value.size(), &message);
  if (message != nullptr) return TakeFailure(message);
  summary_.rows += 1;
  summary_.row_bytes += key.size() + value.size();
  summary_.last = key;
  rocksdb_sstfilewriter_file_size(writer_, &summary_.file_bytes);
  if (has_versions_ && key.size() >= kVersionKeyBytesMin) {
    summary_.newest = std::max(summary_.newest, TimestampAtEnd(key));
  }
  return Failure();
}

Failure TableWriter::Finish() {
  if (summary_.rows == 0) return Failure();
  char* message = nullptr;
  rocksdb_sstfilewriter_finish(writer_, &message);
  rocksdb_sstfilewriter_file_size(writer_, &summary_.file_bytes);
  return TakeFailure(message);
}

Failure CopyRows(Store& store, const TableSource& source, TableWriter* writer) {
  rocksdb_readoptions_t* options = CreateReadOptions(ReadTier::kFull, {source.snapshot, false});
  rocksdb_readoptions_set_iterate_upper_bound(options, source.upper.data(), source.upper.size());
  rocksdb_readoptions_set_readahead_size(options, kCopyReadaheadBytes);
  const Tombstones tombstones = store.Deleted(source.family)->Within(source.lower, source.upper);
  rocksdb_readoptions_set_ignore_range_deletions(options, tombstones == Tombstones::kNone);
  const uint64_t wal_phase = store.WalPhase();
  rocksdb_iterator_t* rows =
      rocksdb_create_iterator_cf(store.Handle(), options, store.FamilyHandle(source.family));
  const TableSummary& done = writer->Summary();
  const auto is_full = [&] {
    return done.file_bytes >= source.file_bytes_max || done.rows >= kTableRowsMax ||
           done.row_bytes >= kRowBytesPerFileByteMax * source.file_bytes_max;
  };
  Failure failure;
  rocksdb_iter_seek(rows, source.lower.data(), source.lower.size());
  for (; rocksdb_iter_valid(rows); rocksdb_iter_next(rows)) {
    Key key = {};
    Key value = {};
    key.data = rocksdb_iter_key(rows, &key.length);
    value.data = rocksdb_iter_value(rows, &value.length);
    failure = writer->Add({key.data, key.length}, {value.data, value.length});
    if (failure || is_full()) break;
  }
  if (!failure) {
    char* message = nullptr;
    rocksdb_iter_get_error(rows, &message);
    failure = TakeFailure(message);
  }
  store.DestroyIterator(rows, wal_phase);
  rocksdb_readoptions_destroy(options);
  return failure;
}

}  // namespace sampan
