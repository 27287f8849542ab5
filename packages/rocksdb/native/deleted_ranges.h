// The key ranges of a column family that may have range tombstones. A read outside them tells
// RocksDB to ignore tombstones, so its cost does not depend on what was deleted elsewhere.

#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace sampan {

// The keys [lower, upper).
struct DeletedRange {
  std::string lower;
  std::string upper;
  // The number of the last batch that deleted any of it, or 0 if its tombstones are all in files.
  uint64_t serial = 0;
};

// What an iterator must do about range tombstones.
enum class Tombstones {
  // There are none within its bounds, so it ignores them.
  kNone,
  // It must apply them, and may do so in a cache-only read.
  kCheap,
  // It must apply them, on a read thread.
  kThreadOnly,
};

class DeletedRanges {
 public:
  // At the limit of ranges, `range` is joined with a neighbour, and the keys between them count as
  // deleted too.
  void Add(DeletedRange range);

  // For an iterator over [lower, upper).
  Tombstones Within(std::string_view lower, std::optional<std::string_view> upper) const;
  bool Contains(std::string_view key) const;
  // Ascending and disjoint.
  const std::vector<DeletedRange>& All() const { return ranges_; }

 private:
  std::vector<DeletedRange>::const_iterator FirstEndingAfter(std::string_view key) const;

  std::vector<DeletedRange> ranges_;
};

}  // namespace sampan
