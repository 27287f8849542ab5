#include "database_core.h"

#include <utility>

namespace sampan {

namespace {

// The limit of reads queued for the read threads. More are rejected as busy.
constexpr size_t kReadsWaitingMax = 1 << 16;

}  // namespace

DatabaseCore::DatabaseCore(OpenOptions open_options)
    : options(std::move(open_options)), pool(options.read_threads, kReadsWaitingMax) {}

void DatabaseCore::Add(Resource* resource) {
  const std::lock_guard<std::mutex> lock(resources_mutex_);
  resources_.insert(resource);
}

void DatabaseCore::Free(Resource* resource) {
  const std::lock_guard<std::mutex> lock(resources_mutex_);
  if (resources_.erase(resource) == 1) resource->Free();
}

void DatabaseCore::FreeAll() {
  const std::lock_guard<std::mutex> lock(resources_mutex_);
  for (Resource* resource : resources_) resource->Free();
  resources_.clear();
}

}  // namespace sampan
