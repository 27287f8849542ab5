// Creates directories so that they survive a power loss, and inspects them.

#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "failure.h"

namespace sampan {

// Creates `path` and its missing ancestors, syncing the parent of each.
Failure MakeDirectories(const std::string& path);

// Syncs the parent directory of `path`. Skips a parent that it has no permission to read.
Failure SyncParent(const std::string& path);

// Returns the device and inode, which are the same for every path to the directory.
Failure DirectoryIdentity(const std::string& path, std::string* identity);

// Returns the total size of the files whose names end with `suffix`, unless they cannot be listed.
std::optional<uint64_t> FileBytesIn(const std::string& path, std::string_view suffix);

}  // namespace sampan
