// The JavaScript functions that open, write to, close and administer a database.

#include <utility>

#include "javascript.h"
#include "rocksdb/version.h"
#include "sst.h"

namespace sampan {

namespace {

// The result of a slow call that returns no value.
class Completed : public Answer {
 public:
  Completed(napi_deferred deferred, Failure failure)
      : deferred_(deferred), failure_(std::move(failure)) {}

  void Settle(napi_env env, const Answers& answers) override {
    if (failure_) {
      answers.Reject(env, deferred_, failure_);
    } else {
      answers.Resolve(env, deferred_, Undefined(env));
    }
  }

 private:
  const napi_deferred deferred_;
  const Failure failure_;
};

class PropertyRead : public Answer {
 public:
  PropertyRead(napi_deferred deferred, bool known, std::string value)
      : deferred_(deferred), known_(known), value_(std::move(value)) {}

  void Settle(napi_env env, const Answers& answers) override {
    answers.Resolve(env, deferred_, known_ ? TextValue(env, value_) : Null(env));
  }

 private:
  const napi_deferred deferred_;
  const bool known_;
  const std::string value_;
};

class SizeRead : public Answer {
 public:
  SizeRead(napi_deferred deferred, uint64_t bytes) : deferred_(deferred), bytes_(bytes) {}

  void Settle(napi_env env, const Answers& answers) override {
    answers.Resolve(env, deferred_, NumberValue(env, static_cast<double>(bytes_)));
  }

 private:
  const napi_deferred deferred_;
  const uint64_t bytes_;
};

class RangesFound : public Answer {
 public:
  RangesFound(napi_deferred deferred, std::shared_ptr<const DeletedRanges> ranges)
      : deferred_(deferred), ranges_(std::move(ranges)) {}

  void Settle(napi_env env, const Answers& answers) override {
    napi_value bounds = nullptr;
    napi_create_array(env, &bounds);
    uint32_t count = 0;
    for (const DeletedRange& range : ranges_->All()) {
      for (const std::string* key : {&range.lower, &range.upper}) {
        napi_value buffer = nullptr;
        if (const Failure failure = NewBuffer(env, key->data(), key->size(), &buffer)) {
          return answers.Reject(env, deferred_, failure);
        }
        napi_set_element(env, bounds, count++, buffer);
      }
    }
    answers.Resolve(env, deferred_, bounds);
  }

 private:
  const napi_deferred deferred_;
  const std::shared_ptr<const DeletedRanges> ranges_;
};

// Reads the fields of the options object, which src/native.ts declares.
class OptionsReader {
 public:
  OptionsReader(napi_env env, napi_value object) : env_(env), object_(object) {}

  int64_t Number(const char* name) const {
    int64_t number = 0;
    napi_get_value_int64(env_, Field(name), &number);
    return number;
  }

  std::string Text(const char* name) const { return TextOf(Field(name)); }

  std::vector<OptionsReader> Objects(const char* name) const {
    const napi_value array = Field(name);
    uint32_t count = 0;
    napi_get_array_length(env_, array, &count);
    std::vector<OptionsReader> objects;
    for (uint32_t index = 0; index < count; index++) {
      napi_value element = nullptr;
      napi_get_element(env_, array, index, &element);
      objects.emplace_back(env_, element);
    }
    return objects;
  }

 private:
  napi_value Field(const char* name) const {
    napi_value value = nullptr;
    napi_get_named_property(env_, object_, name, &value);
    return value;
  }

  std::string TextOf(napi_value value) const {
    size_t length = 0;
    napi_get_value_string_utf8(env_, value, nullptr, 0, &length);
    std::string text(length, '\0');
    napi_get_value_string_utf8(env_, value, text.data(), length + 1, &length);
    return text;
  }

  const napi_env env_;
  const napi_value object_;
};

OpenOptions ReadOpenOptions(napi_env env, napi_value object) {
  const OptionsReader reader(env, object);
  OpenOptions options;
  options.path = reader.Text("path");
  for (const OptionsReader& fields : reader.Objects("families")) {
    FamilyOptions& family = options.families.emplace_back();
    family.name = fields.Text("name");
    family.write_buffer_bytes = fields.Number("writeBufferBytes");
    family.compression = static_cast<int>(fields.Number("compression"));
    family.level0_files = static_cast<int>(fields.Number("level0Files"));
    family.has_versions = fields.Number("hasVersions") != 0;
  }
  options.create_if_missing = reader.Number("createIfMissing") != 0;
  options.buffer_wal = reader.Number("bufferWal") != 0;
  options.block_cache_bytes = reader.Number("blockCacheBytes");
  options.block_bytes = reader.Number("blockBytes");
  options.file_bytes = reader.Number("fileBytes");
  options.wal_bytes_max = reader.Number("walBytesMax");
  options.write_queue_bytes_max = reader.Number("writeQueueBytesMax");
  options.log_level = static_cast<int>(reader.Number("logLevel"));
  options.bloom_bits = static_cast<int>(reader.Number("bloomBits"));
  options.open_files_max = static_cast<int>(reader.Number("openFilesMax"));
  options.background_jobs = static_cast<int>(reader.Number("backgroundJobs"));
  options.read_threads = static_cast<int>(reader.Number("readThreads"));
  return options;
}

// open(options, makeError): Promise<DatabaseHandle>
napi_value Open(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const Promise promise(env);
  const std::shared_ptr<Database> database = Database::Create(
      env, ReadOpenOptions(env, arguments.Value(0)), arguments.Value(1));
  const std::weak_ptr<Database> weak = database;
  database->Start(promise.deferred, [weak](napi_env opened_env) {
    const auto forget = [](Database* forgotten) { forgotten->Forget(); };
    return Box<Database>(opened_env, weak.lock(), forget);
  });
  return promise.value;
}

// close(database): Promise<void>. May be called only once.
napi_value Close(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto database = arguments.Object<Database>(0);
  if (!arguments.Ok()) return nullptr;
  if (const Failure failure = database->Usable()) return Throw(env, *database, failure);
  const Promise promise(env);
  database->Close(promise.deferred);
  return promise.value;
}

// write(database, batch, sync): Promise<void> | undefined. Copies the batch before it returns.
// Returns undefined if the batch has already been written.
napi_value Write(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto database = arguments.Object<Database>(0);
  uint8_t* batch = nullptr;
  size_t length = 0;
  arguments.Bytes(1, &batch, &length);
  const bool sync = arguments.Flag(2);
  if (!arguments.Ok()) return nullptr;
  Failure failure;
  const bool is_written = !sync && database->WriteAtOnce(batch, length, &failure);
  if (is_written && !failure) return nullptr;
  const Promise promise(env);
  if (!is_written) failure = database->Write(batch, length, sync, promise.deferred);
  if (failure) database->AnswersOut().Reject(env, promise.deferred, failure);
  return promise.value;
}

// kick(database): void. Wakes the commit thread for the queued writes.
napi_value Kick(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto database = arguments.Object<Database>(0);
  if (arguments.Ok()) database->Kick();
  return nullptr;
}

// flushWal(database): void. Starts to write the WAL's buffer to its file.
napi_value FlushWal(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto database = arguments.Object<Database>(0);
  if (arguments.Ok()) database->FlushWal();
  return nullptr;
}

// flush(database): Promise<void>
napi_value Flush(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto database = arguments.Object<Database>(0);
  if (!arguments.Ok()) return nullptr;
  return Promised(env, database, [database](napi_deferred deferred) {
    return std::make_unique<Completed>(deferred, database->Rocks().Flush());
  });
}

// The arguments (database, family, lower, upper). The keys are copies.
struct FamilyRange {
  std::shared_ptr<Database> database;
  size_t family = 0;
  std::string lower;
  std::string upper;
};

// Returns false if it has thrown.
bool ReadFamilyRange(napi_env env, napi_callback_info info, FamilyRange* range) {
  Arguments arguments(env, info);
  range->database = arguments.Object<Database>(0);
  if (!arguments.Ok()) return false;
  range->family = arguments.Family(1, *range->database);
  size_t index = 2;
  for (std::string* key : {&range->lower, &range->upper}) {
    uint8_t* data = nullptr;
    size_t length = 0;
    arguments.Bytes(index++, &data, &length);
    if (length > 0) key->assign(reinterpret_cast<const char*>(data), length);
  }
  return arguments.Ok();
}

// compact(database, family, lower, upper, rewrite): Promise<void>
napi_value Compact(napi_env env, napi_callback_info info) {
  FamilyRange range;
  if (!ReadFamilyRange(env, info, &range)) return nullptr;
  Arguments arguments(env, info);
  const bool rewrite = arguments.Flag(4);
  if (!arguments.Ok()) return nullptr;
  return Promised(env, range.database, [range, rewrite](napi_deferred deferred) {
    range.database->Rocks().Compact(range.family, range.lower, range.upper, rewrite);
    return std::make_unique<Completed>(deferred, Failure());
  });
}

// rangeSerial(database): number. Counts the accepted batches that have range deletions.
napi_value RangeSerial(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto database = arguments.Object<Database>(0);
  if (!arguments.Ok()) return nullptr;
  return NumberValue(env, static_cast<double>(database->Rocks().RangeSerial()));
}

// refreshDeleted(database, family, serial): Promise<Buffer[]>, the two bounds of each range that
// still has tombstones. All batches up to `serial`, a result of rangeSerial, must be written.
napi_value RefreshDeleted(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto database = arguments.Object<Database>(0);
  if (!arguments.Ok()) return nullptr;
  const size_t family = arguments.Family(1, *database);
  int64_t serial = 0;
  napi_get_value_int64(env, arguments.Value(2), &serial);
  if (!arguments.Ok()) return nullptr;
  return Promised(env, database, [=](napi_deferred deferred) -> std::unique_ptr<Answer> {
    Failure failure = database->Rocks().RefreshDeleted(family, serial);
    if (failure) return std::make_unique<Completed>(deferred, std::move(failure));
    return std::make_unique<RangesFound>(deferred, database->Rocks().Deleted(family));
  });
}

// approximateSize(database, family, lower, upper): Promise<number>
napi_value ApproximateSize(napi_env env, napi_callback_info info) {
  FamilyRange range;
  if (!ReadFamilyRange(env, info, &range)) return nullptr;
  return Promised(env, range.database, [range](napi_deferred deferred) -> std::unique_ptr<Answer> {
    uint64_t bytes = 0;
    Failure failure =
        range.database->Rocks().ApproximateSize(range.family, range.lower, range.upper, &bytes);
    if (failure) return std::make_unique<Completed>(deferred, std::move(failure));
    return std::make_unique<SizeRead>(deferred, bytes);
  });
}

// checkpoint(database, directory): Promise<void>
napi_value Checkpoint(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto database = arguments.Object<Database>(0);
  const std::string directory = arguments.Text(1);
  if (!arguments.Ok()) return nullptr;
  return Promised(env, database, [database, directory](napi_deferred deferred) {
    return std::make_unique<Completed>(deferred, database->Rocks().Checkpoint(directory));
  });
}

// writeSst(database, path, packed, rows, compression, level): Promise<void>. The database only lends
// a thread.
napi_value WriteSst(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto database = arguments.Object<Database>(0);
  const std::string path = arguments.Text(1);
  const auto content = std::make_shared<SstContent>();
  content->packed = arguments.Copy(2);
  content->rows = arguments.Number(3);
  content->compression = static_cast<int>(arguments.Number(4));
  content->level = static_cast<int>(arguments.Number(5));
  if (!arguments.Ok()) return nullptr;
  return Promised(env, database, [path, content](napi_deferred deferred) {
    return std::make_unique<Completed>(deferred, WriteSstFile(path, *content));
  });
}

// ingest(database, family, paths): Promise<void>. A zero byte separates the paths.
napi_value Ingest(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto database = arguments.Object<Database>(0);
  if (!arguments.Ok()) return nullptr;
  const size_t family = arguments.Family(1, *database);
  const std::string joined = arguments.Copy(2);
  if (!arguments.Ok()) return nullptr;
  std::vector<std::string> paths;
  for (size_t at = 0; at < joined.size(); at += paths.back().size() + 1) {
    paths.emplace_back(joined.c_str() + at);
  }
  const auto ingest = [database, family, paths](napi_deferred deferred) {
    return std::make_unique<Completed>(deferred, database->Rocks().Ingest(family, paths));
  };
  // The caller's other writes wait for this one.
  return Promised(env, database, ingest, Turn::kFirst);
}

// property(database, family, name): Promise<string | null>
napi_value Property(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto database = arguments.Object<Database>(0);
  if (!arguments.Ok()) return nullptr;
  const size_t family = arguments.Family(1, *database);
  const std::string name = arguments.Text(2);
  if (!arguments.Ok()) return nullptr;
  return Promised(env, database, [database, family, name](napi_deferred deferred) {
    std::string value;
    const bool known = database->Rocks().Property(family, name, &value);
    return std::make_unique<PropertyRead>(deferred, known, std::move(value));
  });
}

napi_value NumberArray(napi_env env, const std::vector<double>& numbers) {
  napi_value array = nullptr;
  napi_create_array_with_length(env, numbers.size(), &array);
  for (size_t index = 0; index < numbers.size(); index++) {
    napi_set_element(env, array, static_cast<uint32_t>(index), NumberValue(env, numbers[index]));
  }
  return array;
}

// familyIds(database): number[]
napi_value FamilyIds(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto database = arguments.Object<Database>(0);
  if (!arguments.Ok()) return nullptr;
  const std::vector<uint32_t>& ids = database->Rocks().FamilyIds();
  return NumberArray(env, std::vector<double>(ids.begin(), ids.end()));
}

// commits(database): [batches, groups, syncs]
napi_value Commits(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto database = arguments.Object<Database>(0);
  if (!arguments.Ok()) return nullptr;
  const CommitCounts& counts = database->Commits();
  return NumberArray(env, {static_cast<double>(counts.batches), static_cast<double>(counts.groups),
                           static_cast<double>(counts.syncs)});
}

// version(): string. Returns the RocksDB version that the addon was compiled against.
napi_value Version(napi_env env, napi_callback_info) {
  return TextValue(env, std::to_string(ROCKSDB_MAJOR) + "." + std::to_string(ROCKSDB_MINOR) + "." +
                            std::to_string(ROCKSDB_PATCH));
}

}  // namespace

const std::vector<Call> database_calls = {
    {"open", Open},           {"close", Close},       {"write", Write},
    {"kick", Kick},           {"flush", Flush},       {"checkpoint", Checkpoint},
    {"property", Property},   {"commits", Commits},   {"familyIds", FamilyIds},
    {"version", Version},     {"compact", Compact},   {"approximateSize", ApproximateSize},
    {"writeSst", WriteSst},   {"ingest", Ingest},
    {"flushWal", FlushWal},   {"rangeSerial", RangeSerial}, {"refreshDeleted", RefreshDeleted},
};

}  // namespace sampan
