// Reads the range tombstones of an SST file, which RocksDB's C API does not show.

#pragma once

#include <string>

#include "deleted_ranges.h"

namespace sampan {

// Adds the ranges of the file's tombstones. Returns false if it cannot read them all, for example
// because a compaction has removed the file.
bool AddFileTombstones(const std::string& path, DeletedRanges* ranges);

}  // namespace sampan
