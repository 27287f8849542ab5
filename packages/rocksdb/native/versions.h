// MVCC visibility: selects the rows of TiKV's write column family that a reader sees at a
// timestamp. The formats, and the same logic in TypeScript for other engines, are in
// packages/kv/src/core: data-key.ts, memcomparable.ts, write-row.ts and actions/scan-forward.ts.
//
// A key's versions are sorted newest first. The first put or delete at or below the timestamp
// decides the result.

#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "failure.h"

namespace sampan {

// A non-owning view of bytes.
struct ByteView {
  const char* data = nullptr;
  size_t length = 0;
};

constexpr size_t kTimestampBytes = 8;
// How many versions of a key are stepped over before a seek is cheaper.
constexpr int kRowsPassedMax = 8;

// Sets `data_key` to the common prefix of the versions of `user_key`.
void EncodeDataKey(ByteView user_key, std::string* data_key);
// Returns false if the data key is malformed.
bool DecodeDataKey(const std::string& data_key, std::string* user_key);
// Returns true if the key consists of memcomparable groups and a timestamp.
bool HasVersionForm(ByteView key);
// Returns a key above all data keys.
std::string DataKeysEnd();

std::string Hex(ByteView bytes);
Failure MalformedRecord(ByteView key);

class VisibleVersions {
 public:
  enum class Step {
    // Go to the next row.
    kNext,
    // Seek to Target().
    kSeek,
    // UserKey() has a visible value.
    kRow,
    kMalformed,
  };

  // `read_ts` is eight bytes, big-endian.
  explicit VisibleVersions(const std::string& read_ts) { Begin(read_ts); }

  // Resets the state for a new scan.
  void Begin(const std::string& read_ts);

  // Like Begin, with the same timestamp.
  void Restart();

  // For a scan that meets a key's versions oldest first, and passes the deciding one to Look.
  bool IsNewer(ByteView key) const;
  bool Decides(ByteView record) const;

  // Examines a row of the write column family. The views below refer to that row.
  Step Look(ByteView key, ByteView record);

  // Valid after kRow.
  const std::string& UserKey() const { return user_key_; }
  // The value if IsShort. Otherwise the suffix that, after the data key, is its key in the default
  // column family.
  bool IsShort() const { return is_short_; }
  ByteView Value() const { return value_; }
  // Marks the row as returned, so that the older versions of its key are skipped.
  void Took() { decided_ = true; }

  // The seek target after kSeek or an interrupted scan: past all versions of the last examined key
  // if it is decided, and otherwise its last change if a record has named that, or else its newest
  // version at or below the timestamp.
  std::string Target() const;
  bool HasLooked() const { return !data_key_.empty(); }
  // The last examined key, and whether its result is known.
  const std::string& DataKey() const { return data_key_; }
  bool IsDecided() const { return decided_; }
  // The suffix of the first version that a key may show.
  const std::string& InvertedReadTs() const { return inverted_read_ts_; }

 private:
  void SetKey(ByteView data_key);
  Step Decide(const char* version, ByteView record);
  Step Pass();

  std::string read_ts_;
  std::string inverted_read_ts_;
  std::string data_key_;
  std::string user_key_;
  // The number of the data key's groups that are already decoded into the user key: those that it
  // shares with the previous key, never including its last.
  size_t groups_read_ = 0;
  uint8_t inverted_start_[8] = {};
  // The inverted timestamp of the last change, if the last examined record has named it.
  std::string last_change_;
  ByteView value_;
  bool is_short_ = false;
  bool decided_ = false;
  int passed_ = 0;
};

}  // namespace sampan
