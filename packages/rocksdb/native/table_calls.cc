// The JavaScript functions that write and find table files.

#include <future>
#include <utility>

#include "javascript.h"
#include "packed.h"
#include "small_files.h"
#include "snapshot.h"
#include "table_rewrite.h"
#include "table_writer.h"

namespace sampan {

namespace {

// Creates the TableSummary of src/tables.ts, or null if there were no rows.
Failure SummaryValue(napi_env env, const TableSummary& summary, napi_value* table) {
  *table = Null(env);
  if (summary.rows == 0) return Failure();
  napi_create_object(env, table);
  const auto set = [&](const char* name, napi_value value) {
    napi_set_named_property(env, *table, name, value);
  };
  for (const auto& [name, key] : {std::pair{"first", &summary.first}, {"last", &summary.last}}) {
    napi_value buffer = nullptr;
    if (Failure unmade = NewBuffer(env, key->data(), key->size(), &buffer)) return unmade;
    set(name, buffer);
  }
  set("rows", NumberValue(env, static_cast<double>(summary.rows)));
  set("rowBytes", NumberValue(env, static_cast<double>(summary.row_bytes)));
  set("fileBytes", NumberValue(env, static_cast<double>(summary.file_bytes)));
  napi_value newest = nullptr;
  napi_create_bigint_uint64(env, summary.newest, &newest);
  set("newestTs", newest);
  return Failure();
}

class TableWritten : public Answer {
 public:
  TableWritten(napi_deferred deferred, Failure failure, TableWriter* writer)
      : deferred_(deferred),
        failure_(failure ? std::move(failure) : writer->Finish()),
        summary_(writer->Summary()) {}

  void Settle(napi_env env, const Answers& answers) override {
    napi_value table = nullptr;
    const Failure failure = failure_ ? failure_ : SummaryValue(env, summary_, &table);
    if (failure) return answers.Reject(env, deferred_, failure);
    answers.Resolve(env, deferred_, table);
  }

 private:
  const napi_deferred deferred_;
  const Failure failure_;
  const TableSummary summary_;
};

Failure KeyValue(napi_env env, const std::string& key, napi_value* buffer) {
  return NewBuffer(env, key.data(), key.size(), buffer);
}

// Resolves with an array.
template <typename Item, Failure (*ToValue)(napi_env, const Item&, napi_value*)>
class Listed : public Answer {
 public:
  explicit Listed(napi_deferred deferred, std::vector<Item> items = {}, Failure failure = Failure())
      : deferred_(deferred), items_(std::move(items)), failure_(std::move(failure)) {}

  void Settle(napi_env env, const Answers& answers) override {
    if (failure_) return answers.Reject(env, deferred_, failure_);
    napi_value list = nullptr;
    napi_create_array(env, &list);
    for (uint32_t at = 0; at < items_.size(); at++) {
      napi_value item = nullptr;
      if (Failure unmade = ToValue(env, items_[at], &item)) return answers.Reject(env, deferred_, unmade);
      napi_set_element(env, list, at, item);
    }
    answers.Resolve(env, deferred_, list);
  }

 private:
  const napi_deferred deferred_;
  const std::vector<Item> items_;
  const Failure failure_;
};

using TablesListed = Listed<TableSummary, SummaryValue>;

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

// rewriteTables(target, writeFamily, valueFamily, writes, values, packed, rowBytesMax, keyBytesMax).
// `packed` has the byte strings of a TableRewrite, and the two paths.
napi_value RewriteTables(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto target = arguments.Object<Database>(0);
  const auto writes = arguments.Object<Database>(3);
  const auto values = arguments.IsNull(4) ? nullptr : arguments.Object<Database>(4);
  if (!arguments.Ok()) return nullptr;
  const size_t write_family = arguments.Family(1, *target);
  const size_t value_family = arguments.Family(2, *target);
  const std::string packed = arguments.Copy(5);
  const uint64_t row_bytes_max = arguments.Number(6);
  const uint64_t key_bytes_max = arguments.Number(7);
  if (!arguments.Ok()) return nullptr;
  std::vector<Key> items;
  if (!UnpackKeys(reinterpret_cast<const uint8_t*>(packed.data()), packed.size(), 9, &items) ||
      values == writes) {
    return Throw(env, *target, Failure(Code::kInvalid, "the rewrite is malformed"));
  }
  const auto item = [&](size_t at) { return std::string(items[at].data, items[at].length); };
  const TableRewrite rewrite{item(0), item(1), item(2),       item(3),      item(4),
                             item(5), item(6), row_bytes_max, key_bytes_max};
  // A database stays open while one of its own threads works, so a thread of `values` waits meanwhile.
  const auto done = std::make_shared<std::promise<void>>();
  if (values != nullptr) {
    if (Failure failure = values->Usable()) return Throw(env, *values, failure);
    Promised(env, values, [ended = done->get_future().share()](napi_deferred deferred) {
      ended.wait();
      return std::make_unique<TablesListed>(deferred);
    });
  }
  const auto run = [=, options = target->Options(), write_path = item(7),
                    value_path = item(8)](napi_deferred deferred) {
    TableWriter write_table(options, write_family, write_path);
    TableWriter value_table(options, value_family, value_path);
    Store* value_file = values == nullptr ? nullptr : &values->Rocks();
    Failure failure = RewriteRows(writes->Rocks(), value_file, rewrite, &write_table, &value_table);
    done->set_value();
    if (!failure) failure = write_table.Finish();
    if (!failure) failure = value_table.Finish();
    std::vector<TableSummary> tables{write_table.Summary(), value_table.Summary()};
    return std::make_unique<TablesListed>(deferred, std::move(tables), std::move(failure));
  };
  return Promised(env, writes, run);
}

// smallFiles(database, family): Promise<Buffer[]>
napi_value SmallFiles(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto database = arguments.Object<Database>(0);
  if (!arguments.Ok()) return nullptr;
  const size_t family = arguments.Family(1, *database);
  if (!arguments.Ok()) return nullptr;
  return Promised(env, database, [database, family](napi_deferred deferred) {
    return std::make_unique<Listed<std::string, KeyValue>>(
        deferred, FindSmallFiles(database->Rocks(), database->Options(), family));
  });
}

}  // namespace

const std::vector<Call> table_calls = {{"rewriteTables", RewriteTables}, {"smallFiles", SmallFiles},
                                       {"exportTable", ExportTable}, {"buildTable", BuildTable}};

}  // namespace sampan
