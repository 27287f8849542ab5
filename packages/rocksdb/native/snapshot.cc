#include "snapshot.h"

#include <utility>

namespace sampan {

Snapshot::Snapshot(std::shared_ptr<Database> database, bool fill_cache)
    : database_(std::move(database)),
      rocks_(database_->Rocks().TakeSnapshot()),
      view_{rocks_.get(), fill_cache},
      tiers_(view_) {
  database_->Add(this);
}

Snapshot::Snapshot(const Snapshot& other, bool fill_cache)
    : database_(other.database_),
      rocks_(other.rocks_),
      view_{rocks_.get(), fill_cache},
      tiers_(view_) {
  database_->Add(this);
}

Snapshot::Snapshot(std::shared_ptr<Database> database, std::shared_ptr<SharedSnapshot> shared)
    : database_(std::move(database)),
      view_(shared->View()),
      tiers_(view_),
      shared_(std::move(shared)) {
  database_->Add(this);
}

Snapshot::~Snapshot() {
  Unshare();
  database_->Free(this);
}

Token Snapshot::Share() {
  if (!shared_) shared_ = std::make_shared<SharedSnapshot>(database_->Core(), rocks_, view_);
  if (token_ == 0) token_ = IssueToken(shared_);
  return token_;
}

void Snapshot::Unshare() {
  if (token_ != 0) RevokeToken(std::exchange(token_, 0));
}

void Snapshot::Free() { rocks_.reset(); }

}  // namespace sampan
