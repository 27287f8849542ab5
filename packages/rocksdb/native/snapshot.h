// A RocksDB snapshot, shared by its JavaScript handle and by every read in flight on it.

#pragma once

#include <memory>

#include "database.h"
#include "sharing.h"

namespace sampan {

class Snapshot : public Resource {
 public:
  static constexpr uint32_t kHandleKind = 0x736e6170;

  // JavaScript thread.
  explicit Snapshot(std::shared_ptr<Database> database, bool fill_cache = true);
  // JavaScript thread of the owner. Sees the same state as `other`.
  Snapshot(const Snapshot& other, bool fill_cache);
  // A borrower's thread.
  Snapshot(std::shared_ptr<Database> database, std::shared_ptr<SharedSnapshot> shared);
  // Runs on the thread that releases the last reference.
  ~Snapshot() override;
  Snapshot(const Snapshot&) = delete;
  Snapshot& operator=(const Snapshot&) = delete;

  const ReadTiers& Tiers() const { return tiers_; }
  ReadView View() const { return view_; }

  const std::shared_ptr<Database>& Owner() const { return database_; }

  // JavaScript thread, while the database is usable. Returns the same token until Unshare.
  Token Share();
  void Unshare();

  void Free() override;

 private:
  const std::shared_ptr<Database> database_;
  // Null in a borrower's snapshot, which `shared_` keeps alive.
  RocksSnapshot rocks_;
  const ReadView view_;
  const ReadTiers tiers_;
  std::shared_ptr<SharedSnapshot> shared_;
  Token token_ = 0;
};

}  // namespace sampan
