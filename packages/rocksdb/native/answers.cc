#include "answers.h"

#include <chrono>
#include <utility>

namespace sampan {

namespace {

constexpr size_t kPostedBytesMax = 8 << 20;
constexpr size_t kTurnBytesMax = 4 << 20;
// The JavaScript thread may itself be waiting, for a borrower that needs a read thread.
constexpr std::chrono::seconds kDeliveryWaitMax(1);

napi_value Text(napi_env env, const std::string& text) {
  napi_value value = nullptr;
  napi_create_string_utf8(env, text.data(), text.size(), &value);
  return value;
}

// Creates a plain JavaScript Error, for when the caller's error factory has failed.
napi_value PlainError(napi_env env, napi_value code, napi_value message) {
  ClearException(env);
  napi_value error = nullptr;
  napi_create_error(env, code, message, &error);
  return error;
}

}  // namespace

void ClearException(napi_env env) {
  bool pending = false;
  napi_value ignored = nullptr;
  if (napi_is_exception_pending(env, &pending) == napi_ok && pending) {
    napi_get_and_clear_last_exception(env, &ignored);
  }
}

bool SetImmediate(napi_env env, napi_callback callback, void* data) {
  napi_value global = nullptr;
  napi_value set_immediate = nullptr;
  napi_value function = nullptr;
  const bool is_set =
      napi_get_global(env, &global) == napi_ok &&
      napi_get_named_property(env, global, "setImmediate", &set_immediate) == napi_ok &&
      napi_create_function(env, nullptr, 0, callback, data, &function) == napi_ok &&
      napi_call_function(env, global, set_immediate, 1, &function, nullptr) == napi_ok;
  if (!is_set) ClearException(env);
  return is_set;
}

Answers::Answers(napi_env env, napi_value make_error) : env_(env) {
  napi_create_reference(env, make_error, 1, &make_error_);
  const napi_status status =
      napi_create_threadsafe_function(env, nullptr, nullptr, Text(env, "rocksdb"), 0, 1, this,
                                      Finalize, this, Deliver, &function_);
  if (status == napi_ok) {
    napi_unref_threadsafe_function(env, function_);
  } else {
    function_ = nullptr;
    ClearException(env);
  }
}

Answers::~Answers() {
  if (make_error_ != nullptr) napi_delete_reference(env_, make_error_);
}

Failure Answers::Ready() const {
  if (function_ != nullptr) return Failure();
  return Failure(Code::kIo, "cannot create the callback that delivers results to JavaScript");
}

void Answers::Hold(std::shared_ptr<void> owner) { owner_ = std::move(owner); }

void Answers::Expect(size_t count) {
  if (expected_ == 0 && count > 0) napi_ref_threadsafe_function(env_, function_);
  expected_ += count;
}

void Answers::Post(std::unique_ptr<Answer> answer) {
  const size_t bytes = answer->Bytes();
  std::unique_lock<std::mutex> lock(mutex_);
  if (abandoned_) return;
  posted_bytes_ += bytes;
  posted_.push_back(std::move(answer));
  if (posted_.size() == 1) napi_call_threadsafe_function(function_, nullptr, napi_tsfn_nonblocking);
  // A busy borrower must not hold up the threads that it shares with the owner.
  if (bytes == 0 || detaches_ || posted_bytes_ <= kPostedBytesMax) return;
  taken_.wait_for(lock, kDeliveryWaitMax,
                  [this] { return abandoned_ || posted_bytes_ <= kPostedBytesMax; });
}

void Answers::Abandon() {
  const std::lock_guard<std::mutex> lock(mutex_);
  abandoned_ = true;
  posted_.clear();
  taken_.notify_all();
}

void Answers::Release() {
  napi_release_threadsafe_function(function_, napi_tsfn_release);
}

void Answers::ReleaseWhenIdle() {
  releases_when_idle_ = true;
  if (expected_ == 0 && function_ != nullptr) Release();
}

napi_value Answers::MakeError(napi_env env, const Failure& failure) const {
  napi_value arguments[2] = {Text(env, CodeName(failure.code)), Text(env, failure.message)};
  napi_value make_error = nullptr;
  napi_value receiver = nullptr;
  napi_value error = nullptr;
  napi_get_reference_value(env, make_error_, &make_error);
  napi_get_undefined(env, &receiver);
  if (napi_call_function(env, receiver, make_error, 2, arguments, &error) == napi_ok) return error;
  return PlainError(env, arguments[0], arguments[1]);
}

void Answers::Resolve(napi_env env, napi_deferred deferred, napi_value value) const {
  if (value != nullptr) {
    napi_resolve_deferred(env, deferred, value);
    return;
  }
  ClearException(env);
  Reject(env, deferred, Failure(Code::kIo, "cannot convert the result to a JavaScript value"));
}

void Answers::Reject(napi_env env, napi_deferred deferred, const Failure& failure) const {
  napi_reject_deferred(env, deferred, MakeError(env, failure));
}

void Answers::Deliver(napi_env env, napi_value, void* context, void*) {
  // A null environment is shutting down, so there are no promises left to settle.
  if (env != nullptr) static_cast<Answers*>(context)->DeliverAll(env);
}

// Node.js calls a thread-safe function up to 1,000 times in a row while threads keep posting. With
// long values, timers and sockets would wait for seconds.
bool Answers::Postpone(napi_env env) {
  if (delivered_bytes_ < kTurnBytesMax) return false;
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (posted_bytes_ == 0) return false;
  }
  delivered_bytes_ = 0;
  // The undelivered read keeps this object alive, and keeps Post from asking for another delivery.
  return SetImmediate(env, Resume, this);
}

napi_value Answers::Resume(napi_env env, napi_callback_info info) {
  void* data = nullptr;
  napi_get_cb_info(env, info, nullptr, nullptr, nullptr, &data);
  const Answers& answers = *static_cast<Answers*>(data);
  napi_call_threadsafe_function(answers.function_, nullptr, napi_tsfn_nonblocking);
  return nullptr;
}

void Answers::DeliverAll(napi_env env) {
  if (Postpone(env)) return;
  std::vector<std::unique_ptr<Answer>> answers;
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    answers.swap(posted_);
    delivered_bytes_ += posted_bytes_;
    if (std::exchange(posted_bytes_, 0) > kPostedBytesMax) taken_.notify_all();
  }
  // Update the count first: settling the last result may release everything.
  size_t count = 0;
  for (const auto& answer : answers) count += answer->Count();
  expected_ -= count;
  if (expected_ == 0) napi_unref_threadsafe_function(env, function_);
  const bool releases = releases_when_idle_ && count > 0 && expected_ == 0;
  for (const auto& answer : answers) {
    napi_handle_scope scope = nullptr;
    napi_open_handle_scope(env, &scope);
    answer->Settle(env, *this);
    napi_close_handle_scope(env, scope);
  }
  if (releases) Release();
}

void Answers::Finalize(napi_env env, void* data, void*) {
  Answers& answers = *static_cast<Answers*>(data);
  const std::shared_ptr<void> owner = std::move(answers.owner_);
  if (!answers.detaches_) return;
  answers.Abandon();
  answers.function_ = nullptr;
  napi_delete_reference(env, std::exchange(answers.make_error_, nullptr));
}

}  // namespace sampan
