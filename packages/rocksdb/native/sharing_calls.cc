// The JavaScript functions that share a snapshot and borrow it. See sharing.h.

#include <cmath>
#include <utility>

#include "javascript.h"
#include "sharing.h"
#include "snapshot.h"

namespace sampan {

namespace {

// Returns null if the value is not a valid token.
std::shared_ptr<SharedSnapshot> SharedOf(napi_env env, napi_value value) {
  double number = 0;
  napi_get_value_double(env, value, &number);
  const bool is_token = number >= 1 && number < 0x1p53 && number == std::floor(number);
  return is_token ? FindShared(static_cast<Token>(number)) : nullptr;
}

// shareSnapshot(snapshot): number. Returns the snapshot's token.
napi_value ShareSnapshot(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto snapshot = arguments.Object<Snapshot>(0);
  if (!arguments.Ok()) return nullptr;
  Database& database = *snapshot->Owner();
  if (const Failure closed = database.Usable()) return Throw(env, database, closed);
  return NumberValue(env, static_cast<double>(snapshot->Share()));
}

// unshareSnapshot(snapshot): void. Revokes the token. Borrowers keep the snapshot.
napi_value UnshareSnapshot(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto snapshot = arguments.Object<Snapshot>(0);
  if (arguments.Ok()) snapshot->Unshare();
  return nullptr;
}

// borrowDatabase(token, makeError): [DatabaseHandle, ...family names], or null if the token is not
// valid.
napi_value BorrowDatabase(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const std::shared_ptr<SharedSnapshot> shared = SharedOf(env, arguments.Value(0));
  if (shared == nullptr) return Null(env);
  const std::shared_ptr<Database> database =
      Database::Borrow(env, shared->Core(), arguments.Value(1));
  if (const Failure failure = database->AnswersOut().Ready()) return Throw(env, *database, failure);
  const auto forget = [](Database* forgotten) { forgotten->Forget(); };
  const napi_value handle = Box<Database>(env, database, forget);
  if (handle == nullptr) return nullptr;
  napi_value array = nullptr;
  napi_create_array(env, &array);
  uint32_t index = 0;
  napi_set_element(env, array, index++, handle);
  for (const FamilyOptions& family : database->Options().families) {
    napi_set_element(env, array, index++, TextValue(env, family.name));
  }
  return array;
}

// borrowSnapshot(database, token): SnapshotHandle, or null if the token is not valid for the database.
napi_value BorrowSnapshot(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto database = arguments.Object<Database>(0);
  if (!arguments.Ok()) return nullptr;
  std::shared_ptr<SharedSnapshot> shared = SharedOf(env, arguments.Value(1));
  if (shared == nullptr || shared->Core() != database->Core()) return Null(env);
  return Box(env, std::make_shared<Snapshot>(database, std::move(shared)));
}

}  // namespace

const std::vector<Call> sharing_calls = {
    {"shareSnapshot", ShareSnapshot},
    {"unshareSnapshot", UnshareSnapshot},
    {"borrowDatabase", BorrowDatabase},
    {"borrowSnapshot", BorrowSnapshot},
};

}  // namespace sampan
