// Lets other JavaScript threads read a snapshot. The owner gets a token for it, and another thread
// exchanges the token for a Database and a Snapshot of its own, which share the owner's DatabaseCore.
//
// A borrower runs the same calls as the owner: it reads cached data itself, and leaves the disk to
// the owner's read threads. So neither waits for the other's JavaScript:
//
// - To close, the owner sets `is_closing`, waits for the addon calls that borrowers are in, and
//   frees their cursors and snapshots with its own. Their later calls fail with `closed`.
// - A borrower's thread ends without waiting for its reads. Those hold references to what they use,
//   never write to its JavaScript memory, and their results are dropped.

#pragma once

#include <cstdint>
#include <memory>
#include <mutex>

#include "database_core.h"

namespace sampan {

// Owns a RocksDB snapshot on behalf of the Snapshot objects of all threads.
class SharedSnapshot : public Resource {
 public:
  SharedSnapshot(std::shared_ptr<DatabaseCore> core, RocksSnapshot rocks, ReadView view);
  ~SharedSnapshot() override;
  SharedSnapshot(const SharedSnapshot&) = delete;
  SharedSnapshot& operator=(const SharedSnapshot&) = delete;

  const std::shared_ptr<DatabaseCore>& Core() const { return core_; }
  ReadView View() const { return view_; }

  void Free() override;

 private:
  const std::shared_ptr<DatabaseCore> core_;
  RocksSnapshot rocks_;
  const ReadView view_;
};

// A random integer from 1 to 2^53 - 1, so that a wrong number does not find another snapshot.
using Token = uint64_t;

// Any thread. A token does not keep its snapshot alive.
Token IssueToken(const std::shared_ptr<SharedSnapshot>& snapshot);
void RevokeToken(Token token);
// Returns null if the token is unknown or revoked, or its database is closing.
std::shared_ptr<SharedSnapshot> FindShared(Token token);

// The calling thread's mutex, which it holds during each addon call that it makes as a borrower. It
// is recursive because a call runs the caller's error factory.
std::recursive_mutex& BorrowerCallMutex();

// Waits until every call that a borrower has begun has returned. Those calls never wait for the disk.
void AwaitBorrowerCalls();

}  // namespace sampan
