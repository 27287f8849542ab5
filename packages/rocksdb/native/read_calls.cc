// The JavaScript functions for gets and snapshots. Cached data is returned synchronously through a
// scratch buffer that carries keys in and values out. Other reads run on a read thread.

#include <algorithm>
#include <cstring>
#include <string_view>
#include <utility>

#include "javascript.h"
#include "key_prefix.h"
#include "packed.h"
#include "snapshot.h"

namespace sampan {

namespace {

// The target of a read. It keeps the snapshot, if any, alive until the read is done.
struct ReadTarget {
  // Only for the cached tier, which is read on the JavaScript thread.
  napi_env env = nullptr;
  std::shared_ptr<Database> database;
  std::shared_ptr<Snapshot> snapshot;
  size_t family = 0;

  // Makes a read of the latest data see the state of this moment, however late it runs.
  void Pin() {
    const Failure closed = database->Usable();
    if (snapshot == nullptr && !closed) snapshot = std::make_shared<Snapshot>(database);
  }
  ReadView View() const { return snapshot != nullptr ? snapshot->View() : ReadView(); }
  std::shared_ptr<const DeletedRanges> Deleted() const { return database->Rocks().Deleted(family); }
  const rocksdb_readoptions_t* Options(ReadTier tier) const {
    return snapshot != nullptr ? snapshot->Tiers().Of(tier) : database->Newest().Of(tier);
  }
};

// Reads arguments 0 to 2 of every read: database, family, and snapshot or null.
ReadTarget ReadTargetOf(napi_env env, Arguments* arguments) {
  ReadTarget place;
  place.env = env;
  place.database = arguments->Object<Database>(0);
  if (!arguments->Ok()) return place;
  place.family = arguments->Family(1, *place.database);
  if (!arguments->IsNull(2)) place.snapshot = arguments->Object<Snapshot>(2);
  return place;
}

std::string_view ViewOf(Key key) { return {key.data, key.length}; }

// Spares a cached get of another key the work of sorting and searching the range tombstones.
Failure GetPastTombstones(const ReadTarget& place, Key key, rocksdb_pinnableslice_t** value) {
  rocksdb_readoptions_t* options = CreateReadOptions(ReadTier::kCached, place.View());
  rocksdb_readoptions_set_ignore_range_deletions(options, 1);
  Failure failure = place.database->Rocks().Get(place.family, options, key, value);
  rocksdb_readoptions_destroy(options);
  return failure;
}

// A longer value is left to a read thread, whose results are limited in size (Answers::Post).
constexpr size_t kCachedValueBytesMax = 1 << 20;

// RocksDB copies a value out of a memtable before its length is known. So once one turn of the
// event loop has met this much in long values, its remaining gets are left to the read threads.
constexpr size_t kTurnLongBytesMax = 16 << 20;
constexpr size_t kLongValueBytesMin = 64 << 10;
thread_local size_t turn_long_bytes = 0;

napi_value EndTurn(napi_env, napi_callback_info) {
  turn_long_bytes = 0;
  return nullptr;
}

void CountLongValue(napi_env env, size_t length) {
  if (turn_long_bytes > 0 || SetImmediate(env, EndTurn, nullptr)) turn_long_bytes += length;
}

Failure Get(const ReadTarget& place, ReadTier tier, Key key, rocksdb_pinnableslice_t** value) {
  if (tier == ReadTier::kCached && turn_long_bytes > kTurnLongBytesMax) {
    return Failure(Code::kIncomplete, "the event loop needs a turn");
  }
  const std::shared_ptr<const DeletedRanges> deleted = place.Deleted();
  const bool is_past =
      tier == ReadTier::kCached && !deleted->All().empty() && !deleted->Contains(ViewOf(key));
  const Failure failure =
      is_past ? GetPastTombstones(place, key, value)
              : place.database->Rocks().Get(place.family, place.Options(tier), key, value);
  if (failure || tier != ReadTier::kCached || *value == nullptr) return failure;
  // RocksDB returns an empty value and no error if a file that may contain the key is not open
  // (db/table_cache.cc, TableCache::Get). So even a value that really is empty must be reread.
  size_t length = 0;
  rocksdb_pinnableslice_value(*value, &length);
  if (length >= kLongValueBytesMin) CountLongValue(place.env, length);
  if (length > 0 && length <= kCachedValueBytesMax) return Failure();
  return Failure(Code::kIncomplete, "the value needs a read thread");
}

// Reads one key after another, and drops those that follow once the values exceed `bytes_max`,
// unless that is 0. RocksDB's C API has no such limit for MultiGet.
Failure GetEach(const ReadTarget& place, ReadTier tier, const Key* keys, size_t bytes_max,
                PinnedValues* values) {
  size_t bytes = 0;
  for (size_t index = 0; index < values->Count(); index++) {
    if (Failure failure = Get(place, tier, keys[index], values->Slices() + index)) return failure;
    size_t length = 0;
    values->Value(index, &length);
    bytes += length;
    if (bytes_max > 0 && bytes > bytes_max) values->Truncate(index + 1);
  }
  return Failure();
}

// The keys [lower, upper) that a Search may return, and their tombstones.
struct SearchRange {
  SearchRange(const ReadTarget& place, Key from, Key to)
      : lower(from), upper(to), tombstones(place.Deleted()->Within(ViewOf(from), ViewOf(to))) {}

  const Key lower;
  const Key upper;
  const Tombstones tombstones;
};

// An iterator for a single call, destroyed with this object. It becomes invalid once a move has
// skipped `skipped_max` deleted or overwritten rows; 0 means no limit. Within the versions of one
// key, it skips the memtables and files whose Bloom filters lack the key.
class Search {
 public:
  Search(const ReadTarget& place, ReadTier tier, const SearchRange& range, uint64_t skipped_max = 0)
      : store_(place.database->Rocks()),
        wal_phase_(store_.WalPhase()),
        options_(CreateReadOptions(tier, place.View())) {
    rocksdb_readoptions_set_background_purge_on_iterator_cleanup(options_, 1);
    rocksdb_readoptions_set_max_skippable_internal_keys(options_, skipped_max);
    rocksdb_readoptions_set_iterate_upper_bound(options_, range.upper.data, range.upper.length);
    if (range.tombstones == Tombstones::kNone) {
      rocksdb_readoptions_set_ignore_range_deletions(options_, 1);
      UsePrefixFilters(options_, HaveOnePrefix(ViewOf(range.lower), ViewOf(range.upper)));
    }
    iterator_ = rocksdb_create_iterator_cf(store_.Handle(), options_,
                                           store_.FamilyHandle(place.family));
  }
  ~Search() {
    store_.DestroyIterator(iterator_, wal_phase_);
    rocksdb_readoptions_destroy(options_);
  }
  Search(const Search&) = delete;
  Search& operator=(const Search&) = delete;

  rocksdb_iterator_t* Iterator() const { return iterator_; }

  // Reads the first row at or after `from`. Its key's data stays null if there is none.
  Failure First(Key from, Key* key, Key* value) const {
    rocksdb_iter_seek(iterator_, from.data, from.length);
    if (!rocksdb_iter_valid(iterator_)) {
      char* message = nullptr;
      rocksdb_iter_get_error(iterator_, &message);
      return TakeFailure(message);
    }
    key->data = rocksdb_iter_key(iterator_, &key->length);
    value->data = rocksdb_iter_value(iterator_, &value->length);
    return Failure();
  }

 private:
  Store& store_;
  const uint64_t wal_phase_;
  rocksdb_readoptions_t* const options_;
  rocksdb_iterator_t* iterator_;
};

// With fewer keys, creating an iterator costs more than it saves.
constexpr size_t kNeighboursMin = 8;
// How many other rows may lie between two keys before the iterator seeks.
constexpr int kRowsBetweenMax = 8;
// Bounds the time that one move of the iterator spends on deleted rows.
constexpr uint64_t kRowsSkippedMax = 64;

// Compares the row of a valid iterator with `key`.
int CompareRow(rocksdb_iterator_t* iterator, Key key) {
  Key row = {};
  row.data = rocksdb_iter_key(iterator, &row.length);
  return ViewOf(row).compare(ViewOf(key));
}

// Steps towards `key`. Returns false if it is still ahead after kRowsBetweenMax other rows.
bool StepTo(rocksdb_iterator_t* iterator, Key key) {
  for (int passed = 0; passed <= kRowsBetweenMax; passed++) {
    rocksdb_iter_next(iterator);
    if (!rocksdb_iter_valid(iterator) || CompareRow(iterator, key) >= 0) return true;
  }
  return false;
}

// Reads keys that follow each other in the column family, such as the long values of a scan, with
// one iterator: a step costs a fraction of a lookup. Packs the values into `packed` and returns
// their number. It stops at the first key that it does not find, or whose value does not fit, and
// when the keys prove to be far apart. Lookups decide about the remaining keys and report errors.
size_t ReadNeighbours(const ReadTarget& place, const std::vector<Key>& keys, PackedWriter* packed) {
  if (keys.size() < kNeighboursMin) return 0;
  for (size_t index = 1; index < keys.size(); index++) {
    if (ViewOf(keys[index - 1]) >= ViewOf(keys[index])) return 0;
  }
  const std::string upper = std::string(ViewOf(keys.back())) + '\0';
  const SearchRange range(place, keys.front(), {upper.data(), upper.size()});
  if (range.tombstones == Tombstones::kThreadOnly) return 0;
  const Search search(place, ReadTier::kCached, range, kRowsSkippedMax);
  rocksdb_iterator_t* iterator = search.Iterator();
  size_t seeks = 0;
  for (size_t index = 0; index < keys.size(); index++) {
    const Key key = keys[index];
    if (index == 0 || !StepTo(iterator, key)) {
      if (seeks++ > 1 + index / kNeighboursMin) return index;
      rocksdb_iter_seek(iterator, key.data, key.length);
    }
    if (!rocksdb_iter_valid(iterator) || CompareRow(iterator, key) != 0) return index;
    size_t length = 0;
    const char* value = rocksdb_iter_value(iterator, &length);
    if (!packed->Add(value, length)) return index;
  }
  return keys.size();
}

// Results hold copies, because the database may be closed and freed before they are settled.
class Got : public Answer {
 public:
  explicit Got(napi_deferred deferred) : deferred_(deferred) {}

  void Settle(napi_env env, const Answers& answers) override {
    napi_value settled = Null(env);
    if (!failure && found) failure = NewBuffer(env, value.data(), value.size(), &settled);
    if (failure) {
      answers.Reject(env, deferred_, failure);
    } else {
      answers.Resolve(env, deferred_, settled);
    }
  }

  size_t Bytes() const override { return value.size(); }

  Failure failure;
  bool found = false;
  std::string value;

 private:
  const napi_deferred deferred_;
};

class GotMany : public Answer {
 public:
  explicit GotMany(napi_deferred deferred) : deferred_(deferred) {}

  void Settle(napi_env env, const Answers& answers) override {
    napi_value settled = nullptr;
    if (!failure) failure = NewBuffer(env, packed.data(), packed.size(), &settled);
    if (failure) {
      answers.Reject(env, deferred_, failure);
    } else {
      answers.Resolve(env, deferred_, settled);
    }
  }

  size_t Bytes() const override { return packed.size(); }

  Failure failure;
  std::string packed;

 private:
  const napi_deferred deferred_;
};

// getCached(database, family, snapshot, scratch, keyLength). The key is at the start of `scratch`.
// Returns the length of the value, which is now in `scratch`; a Buffer if the value does not fit;
// null if the key does not exist; or undefined on a cache miss.
napi_value GetCached(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const ReadTarget place = ReadTargetOf(env, &arguments);
  uint8_t* scratch = nullptr;
  size_t scratch_bytes = 0;
  arguments.Bytes(3, &scratch, &scratch_bytes);
  const size_t key_bytes = arguments.Number(4);
  if (!arguments.Ok() || key_bytes > scratch_bytes) return nullptr;
  if (const Failure closed = place.database->Usable()) return Throw(env, *place.database, closed);
  if (place.database->Rocks().IsWalStalled()) return nullptr;

  PinnedValues value(1);
  const Key key = {reinterpret_cast<const char*>(scratch), key_bytes};
  const Failure failure = Get(place, ReadTier::kCached, key, value.Slices());
  if (failure.code == Code::kIncomplete) return nullptr;
  if (failure) return Throw(env, *place.database, failure);
  size_t length = 0;
  const char* data = value.Value(0, &length);
  if (data == nullptr) return Null(env);
  if (length > scratch_bytes) {
    napi_value buffer = nullptr;
    const Failure unmade = NewBuffer(env, data, length, &buffer);
    return unmade ? Throw(env, *place.database, unmade) : buffer;
  }
  if (length > 0) std::memcpy(scratch, data, length);
  return NumberValue(env, static_cast<double>(length));
}

// get(database, family, snapshot, key): Promise<Buffer | null>
napi_value GetFull(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  ReadTarget place = ReadTargetOf(env, &arguments);
  std::string key = arguments.Copy(3);
  if (!arguments.Ok()) return nullptr;
  const std::shared_ptr<Database> database = place.database;
  place.Pin();
  return Promised(env, database,
                  [place = std::move(place), key = std::move(key)](napi_deferred deferred) {
                    auto got = std::make_unique<Got>(deferred);
                    PinnedValues value(1);
                    got->failure =
                        Get(place, ReadTier::kFull, {key.data(), key.size()}, value.Slices());
                    size_t length = 0;
                    const char* data = value.Value(0, &length);
                    got->found = data != nullptr;
                    if (got->found) got->value.assign(data, length);
                    return got;
                  });
}

// A row is its key's length (u32), its key and its value.
size_t FirstRowBytes(Key key, Key value) { return sizeof(uint32_t) + key.length + value.length; }

void PutFirstRow(Key key, Key value, void* to) {
  const uint32_t key_length = static_cast<uint32_t>(key.length);
  char* at = std::copy_n(reinterpret_cast<const char*>(&key_length), sizeof(key_length),
                         static_cast<char*>(to));
  std::copy_n(value.data, value.length, std::copy_n(key.data, key.length, at));
}

// firstCached(database, family, snapshot, scratch, lowerBytes, upperBytes). Reads the first row of
// a range whose two bounds are at the start of `scratch`. Returns the size of the row, which is now
// in `scratch`; null if there is no row; or undefined on a cache miss or if the row does not fit.
napi_value FirstCached(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const ReadTarget place = ReadTargetOf(env, &arguments);
  uint8_t* scratch = nullptr;
  size_t scratch_bytes = 0;
  arguments.Bytes(3, &scratch, &scratch_bytes);
  const size_t lower_bytes = arguments.Number(4);
  const size_t upper_bytes = arguments.Number(5);
  if (!arguments.Ok() || lower_bytes + upper_bytes > scratch_bytes) return nullptr;
  if (const Failure closed = place.database->Usable()) return Throw(env, *place.database, closed);
  if (place.database->Rocks().IsWalStalled()) return nullptr;

  const char* lower = reinterpret_cast<const char*>(scratch);
  const SearchRange range(place, {lower, lower_bytes}, {lower + lower_bytes, upper_bytes});
  if (range.tombstones == Tombstones::kThreadOnly) return nullptr;
  const Search search(place, ReadTier::kCached, range);
  Key key = {};
  Key value = {};
  if (const Failure failure = search.First(range.lower, &key, &value)) {
    return failure.code == Code::kIncomplete ? nullptr : Throw(env, *place.database, failure);
  }
  if (key.data == nullptr) return Null(env);
  if (FirstRowBytes(key, value) > scratch_bytes) return nullptr;
  PutFirstRow(key, value, scratch);
  return NumberValue(env, static_cast<double>(FirstRowBytes(key, value)));
}

// first(database, family, snapshot, lower, upper): Promise<Buffer | null>, the row.
napi_value FirstFull(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  ReadTarget place = ReadTargetOf(env, &arguments);
  const std::string lower = arguments.Copy(3);
  const std::string upper = arguments.Copy(4);
  if (!arguments.Ok()) return nullptr;
  const std::shared_ptr<Database> database = place.database;
  if (const Failure closed = database->Usable()) return Throw(env, *database, closed);
  place.Pin();
  return Promised(env, database, [place = std::move(place), lower, upper](napi_deferred deferred) {
    auto got = std::make_unique<Got>(deferred);
    const SearchRange range(place, {lower.data(), lower.size()}, {upper.data(), upper.size()});
    const Search search(place, ReadTier::kFull, range);
    Key key = {};
    Key value = {};
    got->failure = search.First(range.lower, &key, &value);
    got->found = key.data != nullptr;
    got->value.resize(FirstRowBytes(key, value));
    PutFirstRow(key, value, got->value.data());
    return got;
  });
}

// getManyCached(database, family, snapshot, scratch, packedBytes, count, bytesMax). The packed keys
// are at the start of `scratch`. Returns the length of the packed values, which are now in
// `scratch`; a Buffer if they do not fit; or undefined on any cache miss.
napi_value GetManyCached(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  ReadTarget place = ReadTargetOf(env, &arguments);
  uint8_t* scratch = nullptr;
  size_t scratch_bytes = 0;
  arguments.Bytes(3, &scratch, &scratch_bytes);
  const size_t packed_bytes = arguments.Number(4);
  const size_t count = arguments.Number(5);
  const size_t bytes_max = arguments.Number(6);
  if (!arguments.Ok() || packed_bytes > scratch_bytes) return nullptr;
  // The values overwrite the keys in `scratch`.
  const std::vector<uint8_t> packed_keys(scratch, scratch + packed_bytes);
  std::vector<Key> keys;
  if (!UnpackKeys(packed_keys.data(), packed_bytes, count, &keys)) return nullptr;
  if (const Failure closed = place.database->Usable()) return Throw(env, *place.database, closed);
  if (place.database->Rocks().IsWalStalled()) return nullptr;

  place.Pin();
  PackedWriter neighbours(scratch, scratch_bytes);
  const size_t done = ReadNeighbours(place, keys, &neighbours);
  PinnedValues values(count - done);
  const Failure failure = GetEach(place, ReadTier::kCached, keys.data() + done, bytes_max, &values);
  if (failure.code == Code::kIncomplete) return nullptr;
  if (failure) return Throw(env, *place.database, failure);
  const size_t bytes = neighbours.Bytes() + PackedBytes(values);
  if (bytes <= scratch_bytes) {
    PackValues(values, scratch + neighbours.Bytes());
    return NumberValue(env, static_cast<double>(bytes));
  }
  uint8_t* data = nullptr;
  napi_value packed = nullptr;
  const Failure unmade = NewBuffer(env, bytes, &data, &packed);
  if (unmade) return Throw(env, *place.database, unmade);
  std::memcpy(data, scratch, neighbours.Bytes());
  PackValues(values, data + neighbours.Bytes());
  return packed;
}

// getMany(database, family, snapshot, packedKeys, count, bytesMax): Promise<Buffer>, packed values.
napi_value GetManyFull(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  ReadTarget place = ReadTargetOf(env, &arguments);
  std::string packed = arguments.Copy(3);
  const size_t count = arguments.Number(4);
  const size_t bytes_max = arguments.Number(5);
  if (!arguments.Ok()) return nullptr;
  const std::shared_ptr<Database> database = place.database;
  place.Pin();
  return Promised(
      env, database,
      [place = std::move(place), packed = std::move(packed), count,
       bytes_max](napi_deferred deferred) {
        auto got = std::make_unique<GotMany>(deferred);
        std::vector<Key> keys;
        if (!UnpackKeys(reinterpret_cast<const uint8_t*>(packed.data()), packed.size(), count,
                        &keys)) {
          got->failure = Failure(Code::kInvalid, "the packed keys are malformed");
          return got;
        }
        PinnedValues values(count);
        got->failure = bytes_max > 0
                           ? GetEach(place, ReadTier::kFull, keys.data(), bytes_max, &values)
                           : place.database->Rocks().GetMany(
                                 place.family, place.Options(ReadTier::kFull), keys, &values);
        if (got->failure) return got;
        got->packed.resize(PackedBytes(values));
        PackValues(values, reinterpret_cast<uint8_t*>(got->packed.data()));
        return got;
      });
}

// snapshot(database, fillCache, snapshot to copy or null): SnapshotHandle
napi_value TakeSnapshot(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto database = arguments.Object<Database>(0);
  const bool fill_cache = arguments.Flag(1);
  const auto other = arguments.IsNull(2) ? nullptr : arguments.Object<Snapshot>(2);
  if (!arguments.Ok()) return nullptr;
  if (const Failure closed = database->Usable()) return Throw(env, *database, closed);
  if (other != nullptr) return Box(env, std::make_shared<Snapshot>(*other, fill_cache));
  return Box(env, std::make_shared<Snapshot>(database, fill_cache));
}

// releaseSnapshot(snapshot): void. Idempotent.
napi_value ReleaseSnapshot(napi_env env, napi_callback_info info) {
  Arguments(env, info).Unbox<Snapshot>(0);
  return nullptr;
}

}  // namespace

const std::vector<Call> read_calls = {
    {"getCached", GetCached},         {"get", GetFull},
    {"getManyCached", GetManyCached}, {"getMany", GetManyFull},
    {"firstCached", FirstCached},     {"first", FirstFull},
    {"snapshot", TakeSnapshot},       {"releaseSnapshot", ReleaseSnapshot},
};

}  // namespace sampan
