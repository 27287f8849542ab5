// The prefix that all versions of a key share, for Bloom filters:
//
//   one byte | group* | last group | anything, usually a timestamp
//
// As in TiKV's memcomparable encoding, a group is eight bytes and a marker, which is 0xff in all but
// the last. TiKV just drops a key's last eight bytes. Parsing the groups gives the same prefix, and
// is also right for keys without a timestamp: every key that starts with a prefix has that prefix.

#pragma once

#include <cstddef>
#include <string_view>

namespace sampan {

// Files record this name, and a filter is used only if it matches. Change it with KeyPrefixBytes.
constexpr char kKeyPrefixName[] = "sampan.MemcomparableKey.1";

// Returns 0 if the key has no prefix.
inline size_t KeyPrefixBytes(std::string_view key) {
  constexpr size_t kGroupBytes = 9;
  for (size_t end = 1 + kGroupBytes; end <= key.size(); end += kGroupBytes) {
    if (key[end - 1] != '\xff') return end;
  }
  return 0;
}

// True if all keys from `lower` to `upper` have one prefix.
inline bool HaveOnePrefix(std::string_view lower, std::string_view upper) {
  const size_t bytes = KeyPrefixBytes(lower);
  return bytes > 0 && lower.substr(0, bytes) == upper.substr(0, bytes);
}

}  // namespace sampan
