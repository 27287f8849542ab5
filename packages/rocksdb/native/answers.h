// Delivers results to JavaScript. Worker threads post them, and the JavaScript thread settles their
// promises. All pending results are delivered in one call into the event loop.

#pragma once

#include <node_api.h>

#include <condition_variable>
#include <cstddef>
#include <memory>
#include <mutex>
#include <vector>

#include "failure.h"

namespace sampan {

class Answers;

// Clears any exception that a failed N-API call left pending, so that further calls work.
void ClearException(napi_env env);

// Passes `callback` to JavaScript's setImmediate. Returns false if that has failed.
bool SetImmediate(napi_env env, napi_callback callback, void* data);

// A worker thread's result. Settle runs on the JavaScript thread, in its own handle scope.
class Answer {
 public:
  virtual ~Answer() = default;
  virtual void Settle(napi_env env, const Answers& answers) = 0;
  // The number of promises that it settles.
  virtual size_t Count() const { return 1; }
  // The size of the values that it holds.
  virtual size_t Bytes() const { return 0; }
};

class Answers {
 public:
  // `make_error` is the JavaScript function (code, message) => Error. All methods except Post must
  // be called on the JavaScript thread.
  Answers(napi_env env, napi_value make_error);
  // Runs on the JavaScript thread, unless the object is detached.
  ~Answers();
  Answers(const Answers&) = delete;
  Answers& operator=(const Answers&) = delete;

  // Returns a failure if results cannot be delivered. Expect and Post must not be called then.
  Failure Ready() const;

  // Keeps this object's owner alive until the event loop's last use of it.
  void Hold(std::shared_ptr<void> owner);

  // Registers new promises. Pending promises keep the event loop alive.
  void Expect(size_t count);

  // May be called on any thread. A read thread waits here while many bytes are undelivered, because
  // JavaScript can count or drop a value only once it has it.
  void Post(std::unique_ptr<Answer> answer);

  // Call when the environment shuts down. Results posted from now on are dropped.
  void Abandon();

  // Releases the event loop. Call after all threads have ended and all results are delivered.
  void Release();
  // Like Release, once every expected result is delivered. Expect must not be called afterwards.
  void ReleaseWhenIdle();

  // Makes the object let go of the environment when the event loop is released or shuts down. From
  // then on it drops results, and any thread may destroy it.
  void DetachWhenReleased() { detaches_ = true; }

  napi_value MakeError(napi_env env, const Failure& failure) const;
  // Rejects instead if `value` is null, which means that JavaScript failed to create it.
  void Resolve(napi_env env, napi_deferred deferred, napi_value value) const;
  void Reject(napi_env env, napi_deferred deferred, const Failure& failure) const;

 private:
  static void Deliver(napi_env env, napi_value callback, void* context, void* data);
  static void Finalize(napi_env env, void* data, void* hint);
  void DeliverAll(napi_env env);
  bool Postpone(napi_env env);
  static napi_value Resume(napi_env env, napi_callback_info info);

  napi_env env_;
  napi_ref make_error_ = nullptr;
  napi_threadsafe_function function_ = nullptr;
  size_t expected_ = 0;
  bool releases_when_idle_ = false;
  bool detaches_ = false;
  std::shared_ptr<void> owner_;
  // The size of the values that were delivered since a delivery was last postponed.
  size_t delivered_bytes_ = 0;

  std::mutex mutex_;
  std::vector<std::unique_ptr<Answer>> posted_;
  size_t posted_bytes_ = 0;
  std::condition_variable taken_;
  bool abandoned_ = false;
};

}  // namespace sampan
