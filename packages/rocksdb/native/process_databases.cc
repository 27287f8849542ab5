#include "process_databases.h"

#include <sys/syscall.h>
#include <unistd.h>

#include <chrono>
#include <future>
#include <map>
#include <mutex>
#include <set>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "database.h"

namespace sampan {

namespace {

constexpr auto kExitWaitMax = std::chrono::seconds(10);

struct ProcessDatabases {
  std::mutex mutex;
  std::set<std::string> directories;
  std::map<const Database*, std::weak_ptr<Database>> running;
};

// Never freed, because threads may use it while the process exits.
ProcessDatabases& Shared() {
  static ProcessDatabases* const shared = new ProcessDatabases();
  return *shared;
}

}  // namespace

bool ClaimDirectory(const std::string& identity) {
  const std::lock_guard<std::mutex> lock(Shared().mutex);
  return Shared().directories.insert(identity).second;
}

void ReleaseDirectory(const std::string& identity) {
  const std::lock_guard<std::mutex> lock(Shared().mutex);
  Shared().directories.erase(identity);
}

void RegisterRunning(const std::shared_ptr<Database>& database) {
  const std::lock_guard<std::mutex> lock(Shared().mutex);
  Shared().running[database.get()] = database;
}

void UnregisterRunning(const Database* database) {
  const std::lock_guard<std::mutex> lock(Shared().mutex);
  Shared().running.erase(database);
}

void EndDatabasesOf(napi_env env, int exit_code) {
  std::vector<std::shared_ptr<Database>> databases;
  {
    const std::lock_guard<std::mutex> lock(Shared().mutex);
    for (const auto& [key, weak] : Shared().running) {
      const std::shared_ptr<Database> database = weak.lock();
      if (database != nullptr && database->Environment() == env) databases.push_back(database);
    }
  }
  std::promise<void> ended;
  std::thread watchdog;
  if (!databases.empty() && syscall(SYS_gettid) == getpid()) {
    try {
      watchdog = std::thread([exit_code, waiting = ended.get_future()] {
        if (waiting.wait_for(kExitWaitMax) == std::future_status::timeout) _exit(exit_code);
      });
    } catch (const std::system_error&) {
      // Without the watchdog, the wait has no limit.
    }
  }
  for (const auto& database : databases) database->Abandon();
  ended.set_value();
  if (watchdog.joinable()) watchdog.join();
}

}  // namespace sampan
