#include "database.h"

#include <pthread.h>

#include <system_error>
#include <utility>

#include "batch.h"
#include "directories.h"
#include "process_databases.h"
#include "sharing.h"

namespace sampan {

namespace {

// The limit for a write on the JavaScript thread. A batch of 16 KiB takes about 0.1 ms.
constexpr size_t kAtOnceBytesMax = 16 * 1024;

}  // namespace

class Database::Committed : public Answer {
 public:
  // The database outlives its results, because the last of them releases it.
  Committed(Database* database, std::vector<napi_deferred> waiters, Failure failure)
      : database_(database), waiters_(std::move(waiters)), failure_(std::move(failure)) {}

  size_t Count() const override { return waiters_.size(); }

  void Settle(napi_env env, const Answers& answers) override {
    napi_value undefined = nullptr;
    napi_get_undefined(env, &undefined);
    database_->unsettled_writes_ -= waiters_.size();
    for (napi_deferred waiter : waiters_) {
      if (failure_) {
        answers.Reject(env, waiter, failure_);
      } else {
        answers.Resolve(env, waiter, undefined);
      }
    }
  }

 private:
  Database* const database_;
  const std::vector<napi_deferred> waiters_;
  const Failure failure_;
};

class Database::Opened : public Answer {
 public:
  Opened(std::shared_ptr<Database> database, napi_deferred deferred, Failure failure,
         std::function<napi_value(napi_env)> make_handle)
      : database_(std::move(database)),
        deferred_(deferred),
        failure_(std::move(failure)),
        make_handle_(std::move(make_handle)) {}

  void Settle(napi_env env, const Answers& answers) override {
    if (!failure_) {
      answers.Resolve(env, deferred_, make_handle_(env));
      return;
    }
    answers.Reject(env, deferred_, failure_);
    database_->Finish();
  }

 private:
  const std::shared_ptr<Database> database_;
  const napi_deferred deferred_;
  const Failure failure_;
  const std::function<napi_value(napi_env)> make_handle_;
};

class Database::Closed : public Answer {
 public:
  explicit Closed(std::shared_ptr<Database> database) : database_(std::move(database)) {}

  size_t Count() const override { return database_->closed_ == nullptr ? 0 : 1; }

  void Settle(napi_env env, const Answers& answers) override {
    if (database_->closed_ != nullptr) {
      napi_value undefined = nullptr;
      napi_get_undefined(env, &undefined);
      answers.Resolve(env, database_->closed_, undefined);
    }
    database_->Finish();
  }

 private:
  const std::shared_ptr<Database> database_;
};

std::shared_ptr<Database> Database::Create(napi_env env, OpenOptions options,
                                           napi_value make_error) {
  std::shared_ptr<Database> database(
      new Database(env, std::make_shared<DatabaseCore>(std::move(options)), make_error, false));
  database->answers_.Hold(database);
  // Cleanup hooks run in reverse order of registration, so this one runs before the hook that
  // releases the event loop's handle.
  napi_add_env_cleanup_hook(env, OnEnvironmentCleanup, database.get());
  return database;
}

std::shared_ptr<Database> Database::Borrow(napi_env env, std::shared_ptr<DatabaseCore> core,
                                           napi_value make_error) {
  std::shared_ptr<Database> database(new Database(env, std::move(core), make_error, true));
  if (database->answers_.Ready()) return database;
  database->answers_.Hold(database);
  // The last reference may be that of a read, which ends on another thread or after the environment.
  database->answers_.DetachWhenReleased();
  return database;
}

Database::Database(napi_env env, std::shared_ptr<DatabaseCore> core, napi_value make_error,
                   bool is_borrowed)
    : core_(std::move(core)),
      is_borrowed_(is_borrowed),
      options_(core_->options),
      env_(env),
      answers_(env, make_error),
      queue_(options_.write_queue_bytes_max),
      pool_(core_->pool),
      store_(core_->store) {}

void Database::Start(napi_deferred opened, std::function<napi_value(napi_env)> make_handle) {
  if (Failure failure = answers_.Ready()) {
    answers_.Reject(env_, opened, failure);
    finished_ = true;
    napi_remove_env_cleanup_hook(env_, OnEnvironmentCleanup, this);
    answers_.Hold(nullptr);
    return;
  }
  RegisterRunning(shared_from_this());
  answers_.Expect(1);
  try {
    thread_ = std::thread([this, opened, make_handle] { Run(opened, make_handle); });
  } catch (const std::system_error& error) {
    answers_.Reject(env_, opened, Failure(Code::kIo, std::string("thread: ") + error.what()));
    Finish();
  }
}

void Database::Close(napi_deferred closed) {
  closing_ = true;
  core_->is_closing = true;
  closed_ = closed;
  if (closed != nullptr) answers_.Expect(1);
  queue_.Close();
}

void Database::Forget() {
  if (is_borrowed_) {
    answers_.ReleaseWhenIdle();
  } else if (!closing_) {
    Close(nullptr);
  }
}

void Database::Abandon() {
  if (finished_) return;
  answers_.Abandon();
  Forget();
  if (thread_.joinable()) thread_.join();
  finished_ = true;
  UnregisterRunning(this);
}

Failure Database::Usable() const {
  if (core_->is_closing) return Failure(Code::kClosed, options_.path + ": closed");
  return Failure();
}

Failure Database::Write(const uint8_t* batch, size_t length, bool sync, napi_deferred waiter) {
  if (Failure failure = Usable()) return failure;
  if (length > options_.write_queue_bytes_max) {
    return Failure(Code::kInvalid, "write batch: " + std::to_string(length) + " bytes, above the " +
                                       std::to_string(options_.write_queue_bytes_max) +
                                       " of writeQueueBytesMax");
  }
  BatchSummary summary;
  if (Failure failure = CheckBatch(batch, length, store_.FamilyIds(), &summary)) return failure;
  store_.NoteRanges(summary);
  if (!queue_.Append(batch, length, summary.count, sync, waiter)) {
    return Failure(Code::kBusy, options_.path + ": the write queue is full");
  }
  answers_.Expect(1);
  unsettled_writes_ += 1;
  return Failure();
}

bool Database::WriteAtOnce(const uint8_t* batch, size_t length, Failure* failure) {
  if (!options_.buffer_wal || closing_ || length > kAtOnceBytesMax) return false;
  if (unsettled_writes_ > 0 || !queue_.IsIdle() || broken_) return false;
  BatchSummary summary;
  if (CheckBatch(batch, length, store_.FamilyIds(), &summary)) return false;
  if (!summary.ranges.empty() || !allowance_.Take(summary, length)) return false;
  *failure = store_.WriteAtOnce({reinterpret_cast<const char*>(batch), length});
  if (failure->code == Code::kIncomplete) return false;
  commits_.batches += 1;
  commits_.groups += 1;
  if (*failure) RejectLaterWrites(*failure);
  return true;
}

void Database::FlushWal() {
  const uint8_t empty[kBatchHeaderBytes] = {};
  if (!closing_ && queue_.Append(empty, sizeof(empty), 0, false, nullptr)) queue_.Kick();
}

Failure Database::RunRead(std::function<std::unique_ptr<Answer>()> read, Turn turn) {
  if (Failure failure = Usable()) return failure;
  Failure failure = pool_.Run(
      [self = shared_from_this(), read = std::move(read)] { self->answers_.Post(read()); }, turn);
  if (!failure) answers_.Expect(1);
  return failure;
}

void Database::OnEnvironmentCleanup(void* database) {
  static_cast<Database*>(database)->Abandon();
}

void Database::Run(napi_deferred opened, std::function<napi_value(napi_env)> make_handle) {
  pthread_setname_np(pthread_self(), "rocksdb-commit");
  // See addon.cc.
  rocksdb_set_perf_level(rocksdb_disable);
  Failure failure = Open();
  const bool is_open = !failure;
  answers_.Post(std::make_unique<Opened>(shared_from_this(), opened, std::move(failure),
                                         std::move(make_handle)));
  if (!is_open) return;
  while (std::unique_ptr<CommitGroup> group = queue_.Take()) Commit(std::move(group));
  store_.CancelCompactions();
  AwaitBorrowerCalls();
  pool_.Drain();
  core_->FreeAll();
  store_.Close();
  ReleaseDirectory(directory_identity_);
  answers_.Post(std::make_unique<Closed>(shared_from_this()));
}

Failure Database::Open() {
  if (options_.create_if_missing) {
    if (Failure failure = MakeDirectories(options_.path)) return failure;
  }
  std::string identity;
  if (Failure failure = DirectoryIdentity(options_.path, &identity)) return failure;
  if (!ClaimDirectory(identity)) {
    return Failure(Code::kLocked, options_.path + ": already open in this process");
  }
  Failure failure = store_.Open(options_);
  if (failure) {
    ReleaseDirectory(identity);
  } else {
    directory_identity_ = std::move(identity);
    if (const Failure unwritten = allowance_.Renew(0)) RejectLaterWrites(unwritten);
  }
  return failure;
}

void Database::Commit(std::unique_ptr<CommitGroup> group) {
  Failure failure = broken_;
  if (!broken_ && group->waiters.empty()) {
    failure = store_.FlushWal();
  } else if (!broken_) {
    failure = store_.Write(group->bytes, group->sync);
    commits_.batches += group->waiters.size();
    commits_.groups += 1;
    if (group->sync) commits_.syncs += 1;
  }
  if (!broken_) {
    const Failure first = failure ? failure : allowance_.Renew(group->bytes.size());
    if (first) RejectLaterWrites(first);
  }
  std::vector<napi_deferred> waiters = std::move(group->waiters);
  // The queue is idle before the writers resume, so that they can write at once.
  queue_.Done(std::move(group));
  if (waiters.empty()) return;
  answers_.Post(std::make_unique<Committed>(this, std::move(waiters), std::move(failure)));
}

// After a failed write it is unknown how much of it is in the WAL. Only a replay can determine
// that, so nothing may be written after it.
void Database::RejectLaterWrites(const Failure& failure) {
  broken_ = Failure(failure.code, "write rejected because an earlier write failed: " + failure.message);
}

void Database::Finish() {
  if (thread_.joinable()) thread_.join();
  finished_ = true;
  closing_ = true;
  UnregisterRunning(this);
  napi_remove_env_cleanup_hook(env_, OnEnvironmentCleanup, this);
  answers_.Release();
}

}  // namespace sampan
