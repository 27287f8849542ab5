// A database and its threads. The commit thread opens it, writes to it and closes it, and read
// threads do the blocking reads. The JavaScript thread never waits for the disk.
//
//   JavaScript ──Write──► CommitQueue ──► commit thread ─┐
//        │                                               ├─► Answers ──► promises
//        └─────RunRead──► ReadPool ─────► read threads ──┘
//
// Another JavaScript thread can borrow it for reading; see sharing.h.

#pragma once

#include <node_api.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <thread>

#include "allowance.h"
#include "answers.h"
#include "commit_queue.h"
#include "database_core.h"

namespace sampan {

// Write counters for metrics: batches ≥ groups ≥ syncs.
struct CommitCounts {
  std::atomic<uint64_t> batches{0};
  std::atomic<uint64_t> groups{0};
  std::atomic<uint64_t> syncs{0};
};

class Database : public std::enable_shared_from_this<Database> {
 public:
  static constexpr uint32_t kHandleKind = 0x64617461;

  // `make_error` is the JavaScript function (code, message) => Error.
  static std::shared_ptr<Database> Create(napi_env env, OpenOptions options, napi_value make_error);
  // Returns a database that only reads, and that is open until its owner closes it. The caller must
  // check that its Answers are ready.
  static std::shared_ptr<Database> Borrow(napi_env env, std::shared_ptr<DatabaseCore> core,
                                          napi_value make_error);

  // JavaScript thread, once. Resolves `opened` with the result of `make_handle`, or rejects it.
  void Start(napi_deferred opened, std::function<napi_value(napi_env)> make_handle);

  // JavaScript thread. Rejects new work, finishes accepted work, frees all resources and then
  // resolves `closed`, which may be null.
  void Close(napi_deferred closed);

  // JavaScript thread. Called when the handle is garbage-collected. Closes the database if it is
  // open and not borrowed.
  void Forget();

  // For environment or process shutdown: closes synchronously, without settling promises.
  void Abandon();

  // JavaScript thread. Returns a failure if the database no longer accepts work.
  Failure Usable() const;
  // JavaScript thread. After a failure the caller must still settle `waiter`.
  Failure Write(const uint8_t* batch, size_t length, bool sync, napi_deferred waiter);
  // JavaScript thread. Writes a small batch inline, to memory only, if no other write is pending;
  // that is faster than a thread handoff. Returns false if nothing was written; use Write then.
  bool WriteAtOnce(const uint8_t* batch, size_t length, Failure* failure);
  // JavaScript thread. Has the commit thread pass what WriteAtOnce wrote to the operating system.
  void FlushWal();
  void Kick() { queue_.Kick(); }
  // JavaScript thread. `read` runs on a read thread and returns the result that settles its
  // promise.
  Failure RunRead(std::function<std::unique_ptr<Answer>()> read, Turn turn = Turn::kLast);

  void Add(Resource* resource) { core_->Add(resource); }
  void Free(Resource* resource) { core_->Free(resource); }

  const std::shared_ptr<DatabaseCore>& Core() const { return core_; }
  // If true, the JavaScript thread may end during a read, which must not use JavaScript's memory.
  bool IsBorrowed() const { return is_borrowed_; }

  Store& Rocks() { return store_; }
  const ReadTiers& Newest() const { return newest_; }
  Answers& AnswersOut() { return answers_; }
  napi_env Environment() const { return env_; }
  const OpenOptions& Options() const { return options_; }
  const CommitCounts& Commits() const { return commits_; }

 private:
  Database(napi_env env, std::shared_ptr<DatabaseCore> core, napi_value make_error, bool is_borrowed);

  class Opened;
  class Closed;
  class Committed;

  static void OnEnvironmentCleanup(void* database);
  void Run(napi_deferred opened, std::function<napi_value(napi_env)> make_handle);
  Failure Open();
  void Commit(std::unique_ptr<CommitGroup> group);
  void RejectLaterWrites(const Failure& failure);
  // JavaScript thread, after the commit thread has finished its work.
  void Finish();

  const std::shared_ptr<DatabaseCore> core_;
  const bool is_borrowed_;
  const OpenOptions& options_;
  const napi_env env_;
  Answers answers_;
  CommitQueue queue_;
  ReadPool& pool_;
  Store& store_;
  Allowance allowance_{options_, &store_};
  const ReadTiers newest_{ReadView()};
  CommitCounts commits_;
  std::string directory_identity_;

  // Used only on the JavaScript thread.
  bool closing_ = false;
  bool finished_ = false;
  size_t unsettled_writes_ = 0;
  std::thread thread_;

  // Set before the queue is closed, read after it is drained.
  napi_deferred closed_ = nullptr;

  // Why writes are rejected until the database is reopened. Owned by the commit thread, and by the
  // JavaScript thread while the queue is idle.
  Failure broken_;
};

}  // namespace sampan
