// The parts of an open database that belong to no JavaScript environment, so that other threads can
// borrow them (sharing.h). Any thread may drop the last reference.

#pragma once

#include <atomic>
#include <mutex>
#include <set>

#include "options.h"
#include "read_pool.h"
#include "store.h"

namespace sampan {

// An object that must be freed before the database is closed: an iterator or a snapshot.
class Resource {
 public:
  virtual ~Resource() = default;
  // Frees its RocksDB handles. Called once, by the first thread that releases it.
  virtual void Free() = 0;
};

class DatabaseCore {
 public:
  explicit DatabaseCore(OpenOptions open_options);

  // Any thread.
  void Add(Resource* resource);
  void Free(Resource* resource);
  // Commit thread, once no other thread uses RocksDB.
  void FreeAll();

  const OpenOptions options;
  Store store;
  ReadPool pool;
  // Once the owner has set this, no call may begin to use `store` or `pool`.
  std::atomic<bool> is_closing{false};

 private:
  std::mutex resources_mutex_;
  std::set<Resource*> resources_;
};

}  // namespace sampan
