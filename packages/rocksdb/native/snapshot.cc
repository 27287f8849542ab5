#include "snapshot.h"

#include <utility>

namespace sampan {

Snapshot::Snapshot(std::shared_ptr<Database> database, bool fill_cache)
    : database_(std::move(database)),
      view_{rocksdb_create_snapshot(database_->Rocks().Handle()), fill_cache},
      tiers_(view_) {
  database_->Add(this);
}

Snapshot::~Snapshot() { database_->Free(this); }

void Snapshot::Free() { rocksdb_release_snapshot(database_->Rocks().Handle(), view_.snapshot); }

}  // namespace sampan
