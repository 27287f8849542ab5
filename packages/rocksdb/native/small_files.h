// Finds neighbouring small files. RocksDB moves a file that overlaps no other to its last level
// unchanged, so ingested files keep their size for ever.

#pragma once

#include <string>
#include <vector>

#include "options.h"
#include "store.h"

namespace sampan {

// Returns the first and the last key of each run of small files of one level that fit in one file.
std::vector<std::string> FindSmallFiles(Store& store, const OpenOptions& options, size_t family);

}  // namespace sampan
