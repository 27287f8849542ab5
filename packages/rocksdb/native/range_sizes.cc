#include "range_sizes.h"

#include <algorithm>
#include <limits>

namespace sampan {

namespace {

// A page occupies a read thread for some tens of milliseconds.
constexpr RowsSize kMeasuredPageMax{8 << 20, 100'000};
constexpr size_t kPageSpansMax = 256;
constexpr uint64_t kSamples = 8;
// RocksDB locates a key only to its block, so a sample must have many blocks.
constexpr double kSampleBytes = 192 << 10;
// Keys that agree in this many bytes after the bounds' common prefix are not told apart.
constexpr size_t kBisectedBytes = 64;
// The values of RocksDB's ReadTier.
enum class RowSource { kAll = 0, kMemtables = 3 };

// Calls `take` with each row's key and size. If that returns false, `rest` becomes the row's key.
template <typename Take>
Failure VisitSizes(Store& store, const MeasuredRange& range, RowSource source,
                   std::optional<std::string>* rest, Take take) {
  const RocksSnapshot snapshot = store.TakeSnapshot();
  rocksdb_readoptions_t* options = CreateReadOptions(ReadTier::kFull, {snapshot.get(), false});
  rocksdb_readoptions_set_read_tier(options, static_cast<int>(source));
  rocksdb_readoptions_set_iterate_upper_bound(options, range.upper.data(), range.upper.size());
  const Tombstones tombstones = store.Deleted(range.family)->Within(range.lower, range.upper);
  rocksdb_readoptions_set_ignore_range_deletions(options, tombstones == Tombstones::kNone);
  const uint64_t wal_phase = store.WalPhase();
  rocksdb_iterator_t* rows =
      rocksdb_create_iterator_cf(store.Handle(), options, store.FamilyHandle(range.family));
  rocksdb_iter_seek(rows, range.lower.data(), range.lower.size());
  for (; rocksdb_iter_valid(rows); rocksdb_iter_next(rows)) {
    size_t key_bytes = 0;
    size_t value_bytes = 0;
    const char* key = rocksdb_iter_key(rows, &key_bytes);
    rocksdb_iter_value(rows, &value_bytes);
    if (take(std::string_view(key, key_bytes), static_cast<double>(key_bytes + value_bytes))) continue;
    rest->emplace(key, key_bytes);
    break;
  }
  char* message = nullptr;
  rocksdb_iter_get_error(rows, &message);
  store.DestroyIterator(rows, wal_phase);
  rocksdb_readoptions_destroy(options);
  return TakeFailure(message);
}

void AddRow(double bytes, RowsSize* size) {
  size->bytes += bytes;
  size->rows += 1;
}

// Keeps the first failure, after which the results mean nothing.
class RangeSampler {
 public:
  RangeSampler(Store& store, size_t family) : store_(store), family_(family) {}

  const Failure& Failed() const { return failure_; }

  uint64_t FileBytes(const std::string& lower, const std::string& upper) {
    uint64_t bytes = 0;
    if (!failure_ && lower < upper) failure_ = store_.ApproximateSize(family_, lower, upper, &bytes);
    return bytes;
  }

  // Reads the first rows, and returns the key after them if there is one.
  std::optional<std::string> Sample(const std::string& lower, const std::string& upper, RowSpan* span) {
    return Read({family_, lower, upper}, RowSource::kAll, kSampleBytes, span);
  }

  RowsSize InMemtables(const std::string& lower, const std::string& upper) {
    RowSpan span;
    Read({family_, lower, upper}, RowSource::kMemtables, std::numeric_limits<double>::max(), &span);
    return span.size;
  }

  // Returns a key up to which the files have at most `bytes`, and if possible nearly that.
  std::string KeyAfter(const std::string& lower, const std::string& upper, uint64_t bytes) {
    if (FileBytes(lower, upper) <= bytes) return upper;
    std::string key(lower.begin(),
                    std::mismatch(lower.begin(), lower.end(), upper.begin(), upper.end()).first);
    uint64_t reached = 0;
    for (size_t added = 0; added < kBisectedBytes && reached < bytes - bytes / 8; added++) {
      key.push_back(0);
      for (int bit = 0x80; bit > 0; bit >>= 1) {
        std::string higher = key;
        higher.back() = static_cast<char>(higher.back() | bit);
        const uint64_t size = FileBytes(lower, higher);
        if (size > bytes) continue;
        key = higher;
        reached = size;
      }
    }
    return std::clamp(key, lower, upper);
  }

 private:
  std::optional<std::string> Read(const MeasuredRange& range, RowSource source, double bytes_max,
                                  RowSpan* span) {
    std::optional<std::string> rest;
    if (failure_) return rest;
    failure_ = VisitSizes(store_, range, source, &rest, [&](std::string_view key, double bytes) {
      if (span->size.bytes >= bytes_max) return false;
      if (span->size.rows == 0) span->first = key;
      AddRow(bytes, &span->size);
      return true;
    });
    return rest;
  }

  Store& store_;
  const size_t family_;
  Failure failure_;
};

}  // namespace

Failure MeasureRows(Store& store, const MeasuredRange& range, RowsSize span_max, MeasuredPage* page) {
  RowsSize total;
  std::vector<RowSpan>& spans = page->spans;
  return VisitSizes(store, range, RowSource::kAll, &page->rest, [&](std::string_view key, double bytes) {
    if (total.bytes >= kMeasuredPageMax.bytes || total.rows >= kMeasuredPageMax.rows) return false;
    if (spans.empty() || spans.back().size.bytes + bytes > span_max.bytes ||
        spans.back().size.rows + 1 > span_max.rows) {
      if (spans.size() == kPageSpansMax) return false;
      spans.push_back({std::string(key), {}});
    }
    AddRow(bytes, &spans.back().size);
    AddRow(bytes, &total);
    return true;
  });
}

// Each sample shows how many live rows a byte of the files stands for, which accounts for compression,
// overwrites and deletes alike. That ratio is applied to the files up to the next sample.
Failure EstimateRows(Store& store, const MeasuredRange& range, MeasuredPage* page) {
  RangeSampler sampler(store, range.family);
  const uint64_t stride = sampler.FileBytes(range.lower, range.upper) / kSamples;
  for (std::string at = range.lower; at < range.upper && !sampler.Failed();) {
    RowSpan span;
    const std::optional<std::string> rest = sampler.Sample(at, range.upper, &span);
    at = rest.value_or(range.upper);
    const uint64_t sampled = rest ? sampler.FileBytes(span.first, at) : 0;
    if (sampled > 0) {
      const bool is_last = page->spans.size() >= kPageSpansMax;
      const std::string next = is_last ? range.upper : sampler.KeyAfter(at, range.upper, stride);
      const double factor = static_cast<double>(sampler.FileBytes(at, next)) / sampled;
      const RowsSize recent = sampler.InMemtables(span.first, at);
      const RowsSize skipped = sampler.InMemtables(at, next);
      span.size.bytes += std::max(0.0, span.size.bytes - recent.bytes) * factor + skipped.bytes;
      span.size.rows += std::max(0.0, span.size.rows - recent.rows) * factor + skipped.rows;
      at = next;
    }
    if (span.size.rows > 0) page->spans.push_back(span);
  }
  return sampler.Failed();
}

}  // namespace sampan
