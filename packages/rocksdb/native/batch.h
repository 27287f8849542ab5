// Validates an encoded write batch before it is passed to RocksDB.

#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "deleted_ranges.h"
#include "failure.h"

namespace sampan {

// Sequence (u64) and count (u32), both little-endian.
constexpr size_t kBatchHeaderBytes = 12;

struct BatchSummary {
  uint32_t count = 0;
  // A bit for each family that it changes, by the family's index in `family_ids`.
  uint64_t families = 0;
  // Its range deletions, each with that index.
  std::vector<std::pair<size_t, DeletedRange>> ranges;
};

// Returns why the bytes are not a valid batch for these column families, or sets `summary`.
//
// RocksDB writes a batch to the WAL before it parses the entries. A bad batch would already be in
// the WAL when it is rejected, would fail the other writers in its group, and would be replayed by
// every recovery. So this rejects everything that RocksDB would, and also all entry types other
// than put, delete and range delete.
Failure CheckBatch(const uint8_t* bytes, size_t length, const std::vector<uint32_t>& family_ids,
                   BatchSummary* summary);

// Writes the entry count into the batch's header.
void PutBatchCount(std::string* batch, uint32_t count);

}  // namespace sampan
