#include "sst.h"

#include <vector>

#include "packed.h"

namespace sampan {

namespace {

// Newer versions of RocksDB default to a format and a checksum that TiKV's version cannot read.
constexpr int kSstFormatVersion = 2;
constexpr char kSstChecksumCrc32c = 1;
constexpr size_t kSstBlockBytes = 32 * 1024;
constexpr int kSstWindowBitsDefault = -14;

rocksdb_options_t* CreateSstOptions(const SstContent& content) {
  rocksdb_options_t* options = rocksdb_options_create();
  rocksdb_options_set_compression(options, content.compression);
  if (content.level != 0) {
    rocksdb_options_set_compression_options(options, kSstWindowBitsDefault, content.level, 0, 0);
  }
  rocksdb_block_based_table_options_t* table = rocksdb_block_based_options_create();
  rocksdb_block_based_options_set_format_version(table, kSstFormatVersion);
  rocksdb_block_based_options_set_checksum(table, kSstChecksumCrc32c);
  rocksdb_block_based_options_set_block_size(table, kSstBlockBytes);
  rocksdb_block_based_options_set_no_block_cache(table, 1);
  rocksdb_options_set_block_based_table_factory(options, table);
  rocksdb_block_based_options_destroy(table);
  return options;
}

}  // namespace

Failure WriteSstFile(const std::string& path, const SstContent& content) {
  std::vector<Key> items;
  const auto* packed = reinterpret_cast<const uint8_t*>(content.packed.data());
  if (!UnpackKeys(packed, content.packed.size(), 2 * content.rows, &items)) {
    return Failure(Code::kInvalid, "the packed rows are malformed");
  }
  rocksdb_envoptions_t* env = rocksdb_envoptions_create();
  rocksdb_options_t* options = CreateSstOptions(content);
  rocksdb_sstfilewriter_t* writer = rocksdb_sstfilewriter_create(env, options);
  char* message = nullptr;
  rocksdb_sstfilewriter_open(writer, path.c_str(), &message);
  for (size_t at = 0; at < items.size() && message == nullptr; at += 2) {
    const Key& key = items[at];
    const Key& value = items[at + 1];
    rocksdb_sstfilewriter_put(writer, key.data, key.length, value.data, value.length, &message);
  }
  if (message == nullptr) rocksdb_sstfilewriter_finish(writer, &message);
  rocksdb_sstfilewriter_destroy(writer);
  rocksdb_options_destroy(options);
  rocksdb_envoptions_destroy(env);
  return TakeFailure(message);
}

}  // namespace sampan
