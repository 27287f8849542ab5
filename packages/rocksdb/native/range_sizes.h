// Measures the uncompressed size of a key range, by reading it or by sampling its files. The calls
// block on the disk, see the latest data, and add no rows to the block cache.

#pragma once

#include <optional>
#include <string>
#include <vector>

#include "store.h"

namespace sampan {

struct RowsSize {
  double bytes = 0;
  double rows = 0;
};

// Consecutive rows.
struct RowSpan {
  std::string first;
  RowsSize size;
};

struct MeasuredPage {
  std::vector<RowSpan> spans;
  // The first key that was not read.
  std::optional<std::string> rest;
};

struct MeasuredRange {
  size_t family;
  std::string lower;
  std::string upper;
};

// Reads the start of the range. Only a span with a single row is larger than `span_max`.
Failure MeasureRows(Store& store, const MeasuredRange& range, RowsSize span_max, MeasuredPage* page);

// Covers the whole range. It reads the memtables and about a MiB of the files, whatever their size.
Failure EstimateRows(Store& store, const MeasuredRange& range, MeasuredPage* page);

}  // namespace sampan
