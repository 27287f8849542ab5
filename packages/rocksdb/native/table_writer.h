// Writes table files in a column family's own format, with its filters, so that they can be ingested
// there or in another database with the same families. All calls block.

#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "failure.h"
#include "options.h"
#include "store.h"

namespace sampan {

struct TableSummary {
  uint64_t rows = 0;
  // The size of the keys and values, and that of the file.
  uint64_t row_bytes = 0;
  uint64_t file_bytes = 0;
  std::string first;
  std::string last;
  // The latest timestamp at the end of a key, in a family with versions.
  uint64_t newest = 0;
};

class TableWriter {
 public:
  TableWriter(const OpenOptions& options, size_t family, std::string path);
  ~TableWriter();
  TableWriter(const TableWriter&) = delete;
  TableWriter& operator=(const TableWriter&) = delete;

  // The keys must ascend. The first row creates the file.
  Failure Add(std::string_view key, std::string_view value);
  // Completes and syncs the file, if there is one.
  Failure Finish();
  const TableSummary& Summary() const { return summary_; }

 private:
  const std::string path_;
  const bool has_versions_;
  rocksdb_envoptions_t* const env_;
  rocksdb_options_t* const options_;
  rocksdb_sstfilewriter_t* const writer_;
  TableSummary summary_;
};

struct TableSource {
  size_t family = 0;
  const rocksdb_snapshot_t* snapshot = nullptr;
  std::string lower;
  std::string upper;
  uint64_t file_bytes_max = 0;
};

// Adds the rows of [lower, upper), or the first of them if the file reaches its limit.
Failure CopyRows(Store& store, const TableSource& source, TableWriter* writer);

}  // namespace sampan
