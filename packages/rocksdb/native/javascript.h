// Converts values between JavaScript and C++. The only caller is this package's TypeScript, so a
// wrong argument is a bug there: it throws a TypeError and has no other effect.

#pragma once

#include <node_api.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "database.h"

namespace sampan {

constexpr size_t kArgumentsMax = 8;

// The data of a handle. `kind` distinguishes the handles of different classes.
template <typename T>
struct HandleBox {
  uint32_t kind;
  std::shared_ptr<T> object;
  void (*on_forgotten)(T*);
};

// The arguments of one call. The first argument of a wrong type throws a TypeError, and invalid
// ones read as empty. Check Ok before acting.
class Arguments {
 public:
  Arguments(napi_env env, napi_callback_info info);

  napi_env Env() const { return env_; }
  bool Ok() const { return ok_; }

  bool IsNull(size_t index) const;
  uint32_t Number(size_t index);
  // Reads a column family's index in OpenOptions::families.
  size_t Family(size_t index, const Database& database);
  bool Flag(size_t index);
  std::string Text(size_t index);
  // Returns a view of a typed array's bytes.
  bool Bytes(size_t index, uint8_t** data, size_t* length);
  // Returns a copy of a typed array's bytes.
  std::string Copy(size_t index);
  napi_value Value(size_t index) const { return values_[index]; }

  // Returns the object of a handle from Box. Throws and returns null if it is invalid or unboxed.
  template <typename T>
  std::shared_ptr<T> Object(size_t index) {
    HandleBox<T>* box = OpenBox<T>(index);
    if (box != nullptr && box->object != nullptr) return box->object;
    Fail(index, "open handle");
    return nullptr;
  }

  // Releases a handle's object. Idempotent.
  template <typename T>
  void Unbox(size_t index) {
    HandleBox<T>* box = OpenBox<T>(index);
    if (box != nullptr) box->object.reset();
  }

 private:
  template <typename T>
  HandleBox<T>* OpenBox(size_t index) const {
    auto* box = static_cast<HandleBox<T>*>(External(index));
    return box != nullptr && box->kind == T::kHandleKind ? box : nullptr;
  }

  void* External(size_t index) const;
  void Fail(size_t index, const char* wanted);

  napi_env env_;
  napi_value values_[kArgumentsMax];
  bool ok_ = true;
};

// Creates a handle that keeps the object alive until it is unboxed or garbage-collected. Returns
// null if the handle cannot be created, and then treats the object as garbage-collected.
template <typename T>
napi_value Box(napi_env env, std::shared_ptr<T> object, void (*on_forgotten)(T*) = nullptr) {
  auto* box = new HandleBox<T>{T::kHandleKind, std::move(object), on_forgotten};
  const auto finalize = [](napi_env, void* data, void*) {
    const std::unique_ptr<HandleBox<T>> forgotten(static_cast<HandleBox<T>*>(data));
    if (forgotten->on_forgotten != nullptr) forgotten->on_forgotten(forgotten->object.get());
  };
  napi_value handle = nullptr;
  if (napi_create_external(env, box, finalize, nullptr, &handle) == napi_ok) return handle;
  finalize(env, box, nullptr);
  return nullptr;
}

// Throws a JavaScript error. Returns null so that a callback can return the result.
napi_value Throw(napi_env env, Database& database, const Failure& failure);

napi_value Undefined(napi_env env);
napi_value Null(napi_env env);
napi_value NumberValue(napi_env env, double number);
napi_value TextValue(napi_env env, const std::string& text);

// Creates an uninitialized Buffer of `length` bytes. Fails, with no exception pending, if that is
// not possible, for example above the maximum Buffer size.
Failure NewBuffer(napi_env env, size_t length, uint8_t** data, napi_value* buffer);
// Creates a Buffer with a copy of the bytes.
Failure NewBuffer(napi_env env, const char* data, size_t length, napi_value* buffer);

// A promise that one result settles.
struct Promise {
  explicit Promise(napi_env env);

  napi_deferred deferred = nullptr;
  napi_value value = nullptr;
};

// Runs `read` on a read thread and returns a promise of its result. The promise is rejected
// immediately if the database does not accept the work.
template <typename Read>
napi_value Promised(napi_env env, const std::shared_ptr<Database>& database, Read read,
                    Turn turn = Turn::kLast) {
  const Promise promise(env);
  const napi_deferred deferred = promise.deferred;
  const Failure failure =
      database->RunRead([deferred, read = std::move(read)] { return read(deferred); }, turn);
  if (failure) database->AnswersOut().Reject(env, deferred, failure);
  return promise.value;
}

// The functions that the files *_calls.cc export to JavaScript.
struct Call {
  const char* name;
  napi_callback function;
};

extern const std::vector<Call> database_calls;
extern const std::vector<Call> read_calls;
extern const std::vector<Call> cursor_calls;
extern const std::vector<Call> sharing_calls;
extern const std::vector<Call> size_calls;
extern const std::vector<Call> table_calls;

}  // namespace sampan
