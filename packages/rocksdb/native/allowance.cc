#include "allowance.h"

#include <algorithm>

#include "directories.h"

namespace sampan {

namespace {

// Far below the 1 MiB at which RocksDB writes the WAL's buffer by itself.
constexpr size_t kAllowedBytes = 64 * 1024;
// What a memtable needs for an entry besides its key and value, generously.
constexpr size_t kMemtableEntryBytes = 64;
// A memtable grows by whole blocks, wastes some of each, and counts as full within one of its limit.
constexpr uint64_t kMemtableRoomBytes = 2 * kAllowedBytes + 2 * kArenaBlockBytes;
// Near its limit, the WAL is measured again after this share of the limit has been written.
constexpr uint64_t kWalMeasuresPerLimit = 256;

}  // namespace

Failure Allowance::Renew(size_t written) {
  if (!options_.buffer_wal) return Failure();
  bytes_ = 0;
  wal_written_ += written;
  if (!HasWalRoom()) return Failure();
  families_ = 0;
  bool may_be_full = false;
  for (size_t family = 0; family < options_.families.size(); family++) {
    const uint64_t limit = options_.families[family].write_buffer_bytes;
    if (store_->MemtableBytes(family) + kMemtableRoomBytes <= limit) {
      families_ |= uint64_t{1} << family;
    } else {
      may_be_full = true;
    }
  }
  if (families_ == 0) return Failure();
  if (may_be_full) {
    // The next write to any column family replaces a full memtable, so make that write here.
    wal_written_ += kBatchHeaderBytes;
    const Failure failure = store_->WriteAtOnce(std::string(kBatchHeaderBytes, '\0'));
    if (failure) return failure.code == Code::kIncomplete ? Failure() : failure;
  }
  bytes_ = kAllowedBytes;
  return Failure();
}

bool Allowance::Take(const BatchSummary& batch, size_t length) {
  const size_t bytes = length + batch.count * kMemtableEntryBytes;
  if (bytes > bytes_ || (batch.families & ~families_) != 0) return false;
  bytes_ -= bytes;
  wal_written_ += length;
  return true;
}

bool Allowance::HasWalRoom() {
  const uint64_t limit = options_.wal_bytes_max;
  const auto has_room = [&] { return wal_measured_ + wal_written_ + 2 * kAllowedBytes <= limit; };
  if (has_room()) return true;
  if (wal_written_ < std::max<uint64_t>(kAllowedBytes, limit / kWalMeasuresPerLimit)) return false;
  wal_measured_ = FileBytesIn(options_.path, ".log").value_or(limit);
  wal_written_ = 0;
  return has_room();
}

}  // namespace sampan
