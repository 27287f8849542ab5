// The addon's entry point: exports the functions of the other files.

#include <node_api.h>

#include "javascript.h"
#include "process_databases.h"
#include "rocksdb/c.h"
#include "sharing.h"

#ifdef __GLIBC__
#include <malloc.h>
#endif

namespace {

void Export(napi_env env, napi_value exports, const std::vector<sampan::Call>& calls) {
  for (const sampan::Call& call : calls) {
    napi_value function = nullptr;
    napi_create_function(env, call.name, NAPI_AUTO_LENGTH, call.function, nullptr, &function);
    napi_set_named_property(env, exports, call.name, function);
  }
}

napi_value CallAsBorrower(napi_env env, napi_callback_info info) {
  void* call = nullptr;
  napi_get_cb_info(env, info, nullptr, nullptr, nullptr, &call);
  const std::lock_guard<std::recursive_mutex> lock(sampan::BorrowerCallMutex());
  return static_cast<const sampan::Call*>(call)->function(env, info);
}

// Borrowers get their own copies of the functions, so that the owner's calls take no lock.
void ExportToBorrowers(napi_env env, napi_value exports, const std::vector<sampan::Call>& calls) {
  for (const sampan::Call& call : calls) {
    napi_value function = nullptr;
    napi_create_function(env, call.name, NAPI_AUTO_LENGTH, CallAsBorrower,
                         const_cast<sampan::Call*>(&call), &function);
    napi_set_named_property(env, exports, call.name, function);
  }
}

// trimAllocator(): boolean. Returns whether any memory went back to the operating system. glibc
// otherwise keeps every free page that lies below an allocated one.
napi_value TrimAllocator(napi_env env, napi_callback_info) {
  bool released = false;
#ifdef __GLIBC__
  released = malloc_trim(0) == 1;
#endif
  napi_value result = nullptr;
  napi_get_boolean(env, released, &result);
  return result;
}

napi_value OnExit(napi_env env, napi_callback_info info) {
  int32_t code = 0;
  napi_get_value_int32(env, sampan::Arguments(env, info).Value(0), &code);
  sampan::EndDatabasesOf(env, code);
  return nullptr;
}

// Calls process.on("exit", OnExit), once for each environment that loads the module.
void ListenForExit(napi_env env) {
  napi_value global = nullptr;
  napi_value process = nullptr;
  napi_value on = nullptr;
  napi_get_global(env, &global);
  napi_get_named_property(env, global, "process", &process);
  napi_get_named_property(env, process, "on", &on);
  napi_value arguments[2] = {sampan::TextValue(env, "exit"), nullptr};
  napi_create_function(env, "closeDatabases", NAPI_AUTO_LENGTH, OnExit, nullptr, &arguments[1]);
  napi_call_function(env, process, on, 2, arguments, nullptr);
}

}  // namespace

NAPI_MODULE_INIT() {
  // RocksDB's per-read perf counters are not used here and take a seventh of a scan's time.
  rocksdb_set_perf_level(rocksdb_disable);
  Export(env, exports, sampan::database_calls);
  Export(env, exports, sampan::size_calls);
  Export(env, exports, sampan::table_calls);
  napi_value borrower = nullptr;
  napi_create_object(env, &borrower);
  napi_set_named_property(env, exports, "borrower", borrower);
  for (const auto* calls : {&sampan::read_calls, &sampan::cursor_calls, &sampan::sharing_calls}) {
    Export(env, exports, *calls);
    ExportToBorrowers(env, borrower, *calls);
  }
  Export(env, exports, {{"trimAllocator", TrimAllocator}});
  ListenForExit(env);
  return exports;
}
