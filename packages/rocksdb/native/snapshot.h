// A RocksDB snapshot, shared by its JavaScript handle and by every read in flight on it.

#pragma once

#include <memory>

#include "database.h"

namespace sampan {

class Snapshot : public Resource {
 public:
  static constexpr uint32_t kHandleKind = 0x736e6170;

  // JavaScript thread.
  explicit Snapshot(std::shared_ptr<Database> database, bool fill_cache = true);
  // Runs on the thread that releases the last reference.
  ~Snapshot() override;
  Snapshot(const Snapshot&) = delete;
  Snapshot& operator=(const Snapshot&) = delete;

  const ReadTiers& Tiers() const { return tiers_; }
  ReadView View() const { return view_; }

  void Free() override;

 private:
  const std::shared_ptr<Database> database_;
  const ReadView view_;
  const ReadTiers tiers_;
};

}  // namespace sampan
