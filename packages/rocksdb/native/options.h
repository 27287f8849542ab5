// The options for opening a database. JavaScript supplies every tunable value (see src/options.ts).
// The fixed settings in options.cc include those on which durability depends.

#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "rocksdb/c.h"

namespace sampan {

// The unit in which a memtable grows.
constexpr uint64_t kArenaBlockBytes = 64 * 1024;

struct FamilyOptions {
  std::string name;
  uint64_t write_buffer_bytes = 0;
  int compression = 0;
  int level0_files = 0;
  // Whether Bloom filters hold the prefixes of key_prefix.h instead of whole keys.
  bool has_versions = false;
};

struct OpenOptions {
  std::string path;
  // Missing column families are created in this order, which determines their IDs.
  std::vector<FamilyOptions> families;
  bool create_if_missing = false;
  bool buffer_wal = false;

  uint64_t block_cache_bytes = 0;
  uint64_t block_bytes = 0;
  uint64_t file_bytes = 0;
  uint64_t wal_bytes_max = 0;
  uint64_t write_queue_bytes_max = 0;
  int log_level = 0;
  int bloom_bits = 0;
  int open_files_max = 0;
  int background_jobs = 0;
  int read_threads = 0;
};

// The caller destroys the results. All column families share the cache.
rocksdb_cache_t* CreateBlockCache(const OpenOptions& options);
rocksdb_options_t* CreateDatabaseOptions(const OpenOptions& options);
rocksdb_options_t* CreateFamilyOptions(const OpenOptions& options, const FamilyOptions& family,
                                       rocksdb_cache_t* block_cache);

}  // namespace sampan
