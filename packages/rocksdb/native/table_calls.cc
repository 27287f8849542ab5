// The JavaScript functions that write table files.

#include <utility>

#include "javascript.h"
#include "packed.h"
#include "snapshot.h"
#include "table_writer.h"

namespace sampan {

namespace {

// Resolves with the TableSummary of src/tables.ts, or with null if there were no rows.
class TableWritten : public Answer {
 public:
  TableWritten(napi_deferred deferred, Failure failure, TableWriter* writer)
      : deferred_(deferred),
        failure_(failure ? std::move(failure) : writer->Finish()),
        summary_(writer->Summary()) {}

  void Settle(napi_env env, const Answers& answers) override {
    if (failure_) return answers.Reject(env, deferred_, failure_);
    if (summary_.rows == 0) return answers.Resolve(env, deferred_, Null(env));
    napi_value table = nullptr;
    napi_create_object(env, &table);
    const auto set = [&](const char* name, napi_value value) {
      napi_set_named_property(env, table, name, value);
    };
    for (const auto& [name, key] : {std::pair{"first", &summary_.first}, {"last", &summary_.last}}) {
      napi_value buffer = nullptr;
      const Failure unmade = NewBuffer(env, key->data(), key->size(), &buffer);
      if (unmade) return answers.Reject(env, deferred_, unmade);
      set(name, buffer);
    }
    set("rows", NumberValue(env, static_cast<double>(summary_.rows)));
    set("rowBytes", NumberValue(env, static_cast<double>(summary_.row_bytes)));
    set("fileBytes", NumberValue(env, static_cast<double>(summary_.file_bytes)));
    napi_value newest = nullptr;
    napi_create_bigint_uint64(env, summary_.newest, &newest);
    set("newestTs", newest);
    answers.Resolve(env, deferred_, table);
  }

 private:
  const napi_deferred deferred_;
  const Failure failure_;
  const TableSummary summary_;
};

// exportTable(database, family, snapshot, lower, upper, path, fileBytesMax)
napi_value ExportTable(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto database = arguments.Object<Database>(0);
  const auto snapshot = arguments.Object<Snapshot>(2);
  if (!arguments.Ok()) return nullptr;
  const TableSource source{arguments.Family(1, *database), snapshot->View().snapshot,
                           arguments.Copy(3), arguments.Copy(4), arguments.Number(6)};
  const std::string path = arguments.Text(5);
  if (!arguments.Ok()) return nullptr;
  return Promised(env, database, [database, snapshot, source, path](napi_deferred deferred) {
    TableWriter writer(database->Options(), source.family, path);
    Failure failure = CopyRows(database->Rocks(), source, &writer);
    return std::make_unique<TableWritten>(deferred, std::move(failure), &writer);
  });
}

// buildTable(database, family, packed, rows, path). `packed` has a key and a value for each row.
napi_value BuildTable(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto database = arguments.Object<Database>(0);
  if (!arguments.Ok()) return nullptr;
  const size_t family = arguments.Family(1, *database);
  const auto packed = std::make_shared<std::string>(arguments.Copy(2));
  const size_t rows = arguments.Number(3);
  const std::string path = arguments.Text(4);
  if (!arguments.Ok()) return nullptr;
  return Promised(env, database, [database, family, packed, rows, path](napi_deferred deferred) {
    TableWriter writer(database->Options(), family, path);
    std::vector<Key> items;
    Failure failure;
    const auto* bytes = reinterpret_cast<const uint8_t*>(packed->data());
    if (!UnpackKeys(bytes, packed->size(), 2 * rows, &items)) {
      failure = Failure(Code::kInvalid, "the packed rows are malformed");
    }
    for (size_t at = 0; !failure && at < items.size(); at += 2) {
      const Key& value = items[at + 1];
      failure = writer.Add({items[at].data, items[at].length}, {value.data, value.length});
    }
    return std::make_unique<TableWritten>(deferred, std::move(failure), &writer);
  });
}

}  // namespace

const std::vector<Call> table_calls = {{"exportTable", ExportTable}, {"buildTable", BuildTable}};

}  // namespace sampan
