// Turns a backup's pair of files into table files, with new key prefixes and timestamps. The same logic
// for other engines is in packages/kv/src/store/import/restored-tables.ts. All calls block.

#pragma once

#include <cstdint>
#include <string>

#include "store.h"
#include "table_writer.h"

namespace sampan {

// See TableRewrite in src/tables.ts.
struct TableRewrite {
  std::string lower;
  std::string end;
  std::string old_prefix;
  std::string new_prefix;
  std::string version;
  std::string record_start;
  std::string record_end;
  uint64_t row_bytes_max = 0;
  uint64_t key_bytes_max = 0;
};

// Each file is the first family of its store. `values` may be null. Adds the newest version of each key,
// and stops early at the limit, or before a row that is not a well-formed put with its value.
Failure RewriteRows(Store& writes, Store* values, const TableRewrite& rewrite,
                    TableWriter* write_table, TableWriter* value_table);

}  // namespace sampan
