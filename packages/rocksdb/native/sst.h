// Writes SST files that TiKV can read. The call blocks.

#pragma once

#include <cstddef>
#include <string>

#include "failure.h"
#include "store.h"

namespace sampan {

struct SstContent {
  // A key and a value for each row, in the format of packed.h. The keys ascend.
  std::string packed;
  size_t rows = 0;
  int compression = 0;
  // Zero selects the algorithm's default.
  int level = 0;
};

Failure WriteSstFile(const std::string& path, const SstContent& content);

}  // namespace sampan
