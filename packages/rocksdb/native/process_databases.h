// Tracks the databases that this process has open, across all of its JavaScript environments.

#pragma once

#include <node_api.h>

#include <memory>
#include <string>

namespace sampan {

class Database;

// Any thread. Returns false if the directory (see DirectoryIdentity) is already open. RocksDB's
// lock file is not enough within a process, because POSIX grants a lock again to its holder.
bool ClaimDirectory(const std::string& identity);
void ReleaseDirectory(const std::string& identity);

// Registers a database whose threads are running.
void RegisterRunning(const std::shared_ptr<Database>& database);
void UnregisterRunning(const Database* database);

// JavaScript thread, before the process or environment ends. Closes the environment's databases and
// waits for them. Node ends with exit(), whose destructors would free state that running threads
// still use. If the main thread waits too long, as for a hung disk, the process ends at once with
// `exit_code`, which has the effect of a crash.
void EndDatabasesOf(napi_env env, int exit_code);

}  // namespace sampan
