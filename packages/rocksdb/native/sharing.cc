#include "sharing.h"

#include <map>
#include <random>
#include <set>
#include <utility>

namespace sampan {

namespace {

constexpr Token kTokenMax = (Token{1} << 53) - 1;

struct ProcessTokens {
  std::mutex mutex;
  std::mt19937_64 random{std::random_device()()};
  std::map<Token, std::weak_ptr<SharedSnapshot>> snapshots;
};

struct ProcessBorrowers {
  std::mutex mutex;
  std::set<std::recursive_mutex*> calls;
};

// Neither is ever freed, because threads may use them while the process exits.
ProcessTokens& Tokens() {
  static ProcessTokens* const tokens = new ProcessTokens();
  return *tokens;
}

ProcessBorrowers& Borrowers() {
  static ProcessBorrowers* const borrowers = new ProcessBorrowers();
  return *borrowers;
}

struct BorrowerThread {
  BorrowerThread() {
    const std::lock_guard<std::mutex> lock(Borrowers().mutex);
    Borrowers().calls.insert(&call);
  }
  ~BorrowerThread() {
    const std::lock_guard<std::mutex> lock(Borrowers().mutex);
    Borrowers().calls.erase(&call);
  }

  std::recursive_mutex call;
};

}  // namespace

SharedSnapshot::SharedSnapshot(std::shared_ptr<DatabaseCore> core, RocksSnapshot rocks, ReadView view)
    : core_(std::move(core)), rocks_(std::move(rocks)), view_(view) {
  core_->Add(this);
}

SharedSnapshot::~SharedSnapshot() { core_->Free(this); }

void SharedSnapshot::Free() { rocks_.reset(); }

Token IssueToken(const std::shared_ptr<SharedSnapshot>& snapshot) {
  const std::lock_guard<std::mutex> lock(Tokens().mutex);
  for (;;) {
    const Token token = Tokens().random() & kTokenMax;
    if (token != 0 && Tokens().snapshots.emplace(token, snapshot).second) return token;
  }
}

void RevokeToken(Token token) {
  const std::lock_guard<std::mutex> lock(Tokens().mutex);
  Tokens().snapshots.erase(token);
}

std::shared_ptr<SharedSnapshot> FindShared(Token token) {
  std::shared_ptr<SharedSnapshot> snapshot;
  {
    const std::lock_guard<std::mutex> lock(Tokens().mutex);
    const auto found = Tokens().snapshots.find(token);
    if (found != Tokens().snapshots.end()) snapshot = found->second.lock();
  }
  return snapshot == nullptr || snapshot->Core()->is_closing ? nullptr : snapshot;
}

std::recursive_mutex& BorrowerCallMutex() {
  thread_local BorrowerThread thread;
  return thread.call;
}

void AwaitBorrowerCalls() {
  const std::lock_guard<std::mutex> lock(Borrowers().mutex);
  for (std::recursive_mutex* call : Borrowers().calls) {
    const std::lock_guard<std::recursive_mutex> returned(*call);
  }
}

}  // namespace sampan
