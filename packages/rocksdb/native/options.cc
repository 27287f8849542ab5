#include "options.h"

#include <algorithm>
#include <type_traits>

#include "key_prefix.h"

namespace sampan {

namespace {

constexpr uint64_t kFilesPerCompaction = 4;
// A memtable's Bloom filter as a share of its size: ten bits for an entry of 60 bytes.
constexpr double kMemtableFilterShare = 0.02;

// `create` is rocksdb_slicetransform_create, whose parameters depend on the version of RocksDB.
template <typename Create>
rocksdb_slicetransform_t* CreatePrefixExtractor(Create create) {
  const auto destroy = [](void*) {};
  const auto name = [](void*) -> const char* { return kKeyPrefixName; };
  const auto transform = [](void*, const char* key, size_t length, size_t* prefix_length) {
    *prefix_length = KeyPrefixBytes({key, length});
    return const_cast<char*>(key);
  };
  const auto has_prefix = [](void*, const char* key, size_t length) -> unsigned char {
    return KeyPrefixBytes({key, length}) > 0;
  };
  if constexpr (std::is_invocable_v<Create, void*, decltype(destroy), decltype(transform),
                                    decltype(has_prefix), decltype(name)>) {
    return create(nullptr, destroy, transform, has_prefix, name);
  } else {
    const auto is_prefix = [](void*, const char* key, size_t length) -> unsigned char {
      return length > 0 && KeyPrefixBytes({key, length}) == length;
    };
    return create(nullptr, destroy, transform, has_prefix, is_prefix, name);
  }
}

rocksdb_block_based_table_options_t* CreateTableOptions(const OpenOptions& options,
                                                        const FamilyOptions& family,
                                                        rocksdb_cache_t* block_cache) {
  rocksdb_block_based_table_options_t* table = rocksdb_block_based_options_create();
  rocksdb_block_based_options_set_block_cache(table, block_cache);
  rocksdb_block_based_options_set_block_size(table, options.block_bytes);
  // Regions move as table files, so every supported RocksDB must read this version, whatever its own
  // default is. file_tombstones.cc reads it too.
  rocksdb_block_based_options_set_format_version(table, 5);
  rocksdb_block_based_options_set_whole_key_filtering(table, family.has_versions ? 0 : 1);
  // Indexes and filters count against the block cache, so memory does not grow with the data.
  rocksdb_block_based_options_set_cache_index_and_filter_blocks(table, 1);
  rocksdb_block_based_options_set_cache_index_and_filter_blocks_with_high_priority(table, 1);
  rocksdb_block_based_options_set_pin_l0_filter_and_index_blocks_in_cache(table, 1);
  if (options.bloom_bits > 0) {
    // The table options own the policy.
    rocksdb_block_based_options_set_filter_policy(
        table, rocksdb_filterpolicy_create_bloom_full(options.bloom_bits));
  }
  return table;
}

// The options on which the durability of acknowledged writes depends. Most are RocksDB's defaults,
// but are set explicitly because defaults can change.
void SetDurability(rocksdb_options_t* options) {
  // Recovery stops at a torn tail or a gap in the WAL. The result is a prefix of the write order,
  // consistent across column families.
  rocksdb_options_set_wal_recovery_mode(options, rocksdb_point_in_time_recovery);
  rocksdb_options_set_paranoid_checks(options, 1);
  // A recycled WAL file has no clear end for recovery.
  rocksdb_options_set_recycle_log_file_num(options, 0);
}

// Keeps unsynced writes in the WAL's buffer until the commit thread writes it; see allowance.h.
void BufferWal(rocksdb_options_t* rocks) {
  // Any write might otherwise have to preallocate the WAL file. The C API has no setter for this.
  char* message = nullptr;
  rocksdb_options_t* base = rocksdb_options_create_copy(rocks);
  rocksdb_get_options_from_string(base, "allow_fallocate=false", rocks, &message);
  rocksdb_options_destroy(base);
  rocksdb_free(message);
  rocksdb_options_set_manual_wal_flush(rocks, 1);
}

void SetBackground(rocksdb_options_t* rocks, const OpenOptions& options) {
  rocksdb_options_set_max_background_jobs(rocks, options.background_jobs);
  // Sync files incrementally, instead of in one large fsync that stalls other writes.
  rocksdb_options_set_bytes_per_sync(rocks, 1 << 20);
  // Delete obsolete files on background threads, not in the thread that closes an iterator.
  rocksdb_options_set_avoid_unnecessary_blocking_io(rocks, 1);
  // Disable timers, so that an idle database does no work.
  rocksdb_options_set_stats_dump_period_sec(rocks, 0);
  rocksdb_options_set_stats_persist_period_sec(rocks, 0);
  rocksdb_options_set_info_log_level(rocks, options.log_level);
  rocksdb_options_set_max_log_file_size(rocks, 8 << 20);
  rocksdb_options_set_keep_log_file_num(rocks, 4);
}

}  // namespace

rocksdb_cache_t* CreateBlockCache(const OpenOptions& options) {
  return rocksdb_cache_create_lru(options.block_cache_bytes);
}

rocksdb_options_t* CreateDatabaseOptions(const OpenOptions& options) {
  rocksdb_options_t* rocks = rocksdb_options_create();
  if (options.buffer_wal) BufferWal(rocks);
  rocksdb_options_set_create_if_missing(rocks, options.create_if_missing ? 1 : 0);
  rocksdb_options_set_create_missing_column_families(rocks, options.create_if_missing ? 1 : 0);
  rocksdb_options_set_max_open_files(rocks, options.open_files_max);
  rocksdb_options_set_max_total_wal_size(rocks, options.wal_bytes_max);
  SetDurability(rocks);
  SetBackground(rocks, options);
  return rocks;
}

rocksdb_options_t* CreateFamilyOptions(const OpenOptions& options, const FamilyOptions& family,
                                       rocksdb_cache_t* block_cache) {
  rocksdb_options_t* rocks = rocksdb_options_create();
  rocksdb_options_set_compression(rocks, family.compression);
  rocksdb_options_set_write_buffer_size(rocks, family.write_buffer_bytes);
  rocksdb_options_set_arena_block_size(rocks,
                                       std::min(kArenaBlockBytes, family.write_buffer_bytes / 8));
  rocksdb_options_set_level0_file_num_compaction_trigger(rocks, family.level0_files);
  rocksdb_options_set_level_compaction_dynamic_level_bytes(rocks, 1);
  rocksdb_options_set_target_file_size_base(rocks, options.file_bytes);
  // A compaction needs free space for its output until it ends, so bound what one can rewrite.
  rocksdb_options_set_max_compaction_bytes(rocks, kFilesPerCompaction * options.file_bytes);
  rocksdb_options_set_max_bytes_for_level_base(rocks, kFilesPerCompaction * options.file_bytes);
  if (options.bloom_bits > 0) {
    rocksdb_options_set_memtable_prefix_bloom_size_ratio(rocks, kMemtableFilterShare);
    rocksdb_options_set_memtable_whole_key_filtering(rocks, family.has_versions ? 0 : 1);
  }
  // The options own the extractor.
  if (family.has_versions) {
    rocksdb_options_set_prefix_extractor(rocks,
                                         CreatePrefixExtractor(rocksdb_slicetransform_create));
  }
  rocksdb_block_based_table_options_t* table = CreateTableOptions(options, family, block_cache);
  rocksdb_options_set_block_based_table_factory(rocks, table);
  rocksdb_block_based_options_destroy(table);
  return rocks;
}

}  // namespace sampan
