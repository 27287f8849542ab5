#include "versions.h"

#include <algorithm>
#include <cstring>

namespace sampan {

namespace {

constexpr char kDataPrefix = 'z';
constexpr size_t kGroupBytes = 8;
constexpr size_t kEncodedGroupBytes = kGroupBytes + 1;
constexpr size_t kDataKeyBytesMin = 1 + kEncodedGroupBytes;
constexpr uint8_t kMarkerFull = 0xff;

enum WriteType : uint8_t { kPut = 'P', kDelete = 'D', kLock = 'L', kRollback = 'R' };
constexpr uint8_t kShortValue = 'v';
constexpr uint8_t kOverlappedRollback = 'R';
constexpr uint8_t kGcFence = 'F';
constexpr uint8_t kLastChange = 'l';

uint8_t At(ByteView bytes, size_t index) { return static_cast<uint8_t>(bytes.data[index]); }

size_t CommonPrefix(ByteView a, const std::string& b) {
  const size_t shorter = std::min(a.length, b.size());
  size_t length = 0;
  while (length + 8 <= shorter && std::memcmp(a.data + length, b.data() + length, 8) == 0) length += 8;
  while (length < shorter && a.data[length] == b[length]) length++;
  return length;
}

// Decodes the memcomparable user key after the data key's prefix. Skips the first `groups_read`
// groups, which `user_key` already contains.
bool DecodeUserKey(ByteView data_key, size_t groups_read, std::string* user_key) {
  if (data_key.data[0] != kDataPrefix || (data_key.length - 1) % kEncodedGroupBytes != 0) {
    return false;
  }
  user_key->resize(groups_read * kGroupBytes);
  for (size_t at = 1 + groups_read * kEncodedGroupBytes; at < data_key.length;
       at += kEncodedGroupBytes) {
    const bool is_last = at + kEncodedGroupBytes == data_key.length;
    const size_t padding = kMarkerFull - At(data_key, at + kGroupBytes);
    if (is_last != (padding > 0) || padding > kGroupBytes) return false;
    const size_t used = kGroupBytes - padding;
    for (size_t index = used; index < kGroupBytes; index++) {
      if (At(data_key, at + index) != 0) return false;
    }
    user_key->append(data_key.data + at, used);
  }
  return true;
}

// Reads a varint of at most 64 bits. Returns the offset after it, or 0 if it is malformed.
size_t ReadVarint(ByteView bytes, size_t from, uint64_t* number) {
  *number = 0;
  for (size_t index = 0; index < 10 && from + index < bytes.length; index++) {
    const uint64_t bits = At(bytes, from + index) & 0x7f;
    if (index == 9 && bits > 1) return 0;
    *number |= bits << (7 * index);
    if (At(bytes, from + index) < 0x80) return from + index + 1;
  }
  return 0;
}

struct Record {
  uint8_t type = 0;
  uint64_t start_ts = 0;
  bool has_short_value = false;
  ByteView short_value;
  // The eight-byte GC fence, or null.
  const char* fence = nullptr;
  // The eight-byte timestamp of the last put or delete, or null. A varint follows it: the number of
  // versions up to there.
  const char* last_change = nullptr;
};

bool ReadFields(ByteView bytes, size_t from, Record* record) {
  size_t at = from;
  while (at < bytes.length) {
    switch (At(bytes, at)) {
      case kShortValue: {
        if (at + 2 > bytes.length) return false;
        const size_t length = At(bytes, at + 1);
        if (length > bytes.length - at - 2) return false;
        record->has_short_value = true;
        record->short_value = {bytes.data + at + 2, length};
        at += 2 + length;
        break;
      }
      case kOverlappedRollback:
        at += 1;
        break;
      case kGcFence:
        if (bytes.length - at - 1 < kTimestampBytes) return false;
        record->fence = bytes.data + at + 1;
        at += 1 + kTimestampBytes;
        break;
      case kLastChange:
        if (bytes.length - at - 1 > kTimestampBytes) record->last_change = bytes.data + at + 1;
        return true;
      // Reads need neither the later fields nor unknown ones.
      default:
        return true;
    }
  }
  return true;
}

bool ReadRecord(ByteView bytes, Record* record) {
  if (bytes.length == 0) return false;
  record->type = At(bytes, 0);
  const bool is_known = record->type == kPut || record->type == kDelete ||
                        record->type == kLock || record->type == kRollback;
  const size_t at = ReadVarint(bytes, 1, &record->start_ts);
  return is_known && at > 0 && ReadFields(bytes, at, record);
}

bool IsZero(const char* timestamp) {
  static const char zero[kTimestampBytes] = {};
  return std::memcmp(timestamp, zero, kTimestampBytes) == 0;
}

// The GC fence is the commit_ts of the version that followed this record. If that commit is visible
// to the reader but this record is the newest found, both were garbage-collected before this record
// was rewritten, so it is stale.
bool IsFenced(const char* fence, const std::string& read_ts) {
  return fence != nullptr && !IsZero(fence) &&
         std::memcmp(fence, read_ts.data(), kTimestampBytes) <= 0;
}

enum class Visibility { kValue, kNone, kOlder };

Visibility VisibilityOf(const Record& record, const std::string& read_ts) {
  if (IsFenced(record.fence, read_ts) || record.type == kDelete) return Visibility::kNone;
  if (record.type == kPut) return Visibility::kValue;
  // This hint says that the key had no value before the record.
  const char* hint = record.last_change;
  const bool is_first = hint != nullptr && IsZero(hint) && hint[kTimestampBytes] != 0;
  return is_first ? Visibility::kNone : Visibility::kOlder;
}

}  // namespace

void EncodeDataKey(ByteView user_key, std::string* data_key) {
  const size_t groups = user_key.length / kGroupBytes + 1;
  data_key->assign(1 + groups * kEncodedGroupBytes, '\0');
  char* at = data_key->data();
  *at++ = kDataPrefix;
  for (size_t group = 0; group < groups; group++, at += kEncodedGroupBytes) {
    const size_t used = std::min(kGroupBytes, user_key.length - group * kGroupBytes);
    if (used > 0) std::memcpy(at, user_key.data + group * kGroupBytes, used);
    at[kGroupBytes] = static_cast<char>(kMarkerFull - (kGroupBytes - used));
  }
}

bool DecodeDataKey(const std::string& data_key, std::string* user_key) {
  return data_key.size() >= kDataKeyBytesMin &&
         DecodeUserKey({data_key.data(), data_key.size()}, 0, user_key);
}

bool HasVersionForm(ByteView key) {
  size_t end = kDataKeyBytesMin;
  while (end < key.length && At(key, end - 1) == kMarkerFull) end += kEncodedGroupBytes;
  return end + kTimestampBytes == key.length;
}

std::string DataKeysEnd() { return std::string(1, kDataPrefix + 1); }

std::string Hex(ByteView bytes) {
  static const char digits[] = "0123456789abcdef";
  std::string text;
  for (size_t index = 0; index < bytes.length; index++) {
    text += digits[At(bytes, index) >> 4];
    text += digits[At(bytes, index) & 15];
  }
  return text;
}

Failure MalformedRecord(ByteView key) {
  return Failure(Code::kCorrupt, "the record " + Hex(key) + " of the write family is malformed");
}

void VisibleVersions::Begin(const std::string& read_ts) {
  read_ts_ = read_ts;
  inverted_read_ts_ = read_ts;
  for (char& byte : inverted_read_ts_) byte = static_cast<char>(~byte);
  Restart();
}

void VisibleVersions::Restart() {
  data_key_.clear();
  last_change_.clear();
  groups_read_ = 0;
  decided_ = false;
  passed_ = 0;
}

bool VisibleVersions::IsNewer(ByteView key) const {
  const char* version = key.data + key.length - kTimestampBytes;
  return std::memcmp(version, inverted_read_ts_.data(), kTimestampBytes) < 0;
}

// A malformed record decides too, so that Look reports it.
bool VisibleVersions::Decides(ByteView bytes) const {
  Record record;
  return !ReadRecord(bytes, &record) || VisibilityOf(record, read_ts_) != Visibility::kOlder;
}

VisibleVersions::Step VisibleVersions::Look(ByteView key, ByteView record) {
  last_change_.clear();
  if (!HasVersionForm(key)) return Step::kMalformed;
  const ByteView data_key = {key.data, key.length - kTimestampBytes};
  SetKey(data_key);
  if (decided_ || IsNewer(key)) return Pass();
  return Decide(key.data + data_key.length, record);
}

// Resets the per-key state if the key has changed.
void VisibleVersions::SetKey(ByteView data_key) {
  const size_t common = CommonPrefix(data_key, data_key_);
  if (common == data_key.length && common == data_key_.length()) return;
  data_key_.replace(common, std::string::npos, data_key.data + common, data_key.length - common);
  const size_t common_groups = common == 0 ? 0 : (common - 1) / kEncodedGroupBytes;
  const size_t full_groups = (data_key.length - 1) / kEncodedGroupBytes - 1;
  groups_read_ = std::min({groups_read_, common_groups, full_groups});
  decided_ = false;
  passed_ = 0;
}

VisibleVersions::Step VisibleVersions::Decide(const char* version, ByteView bytes) {
  Record record;
  if (!ReadRecord(bytes, &record)) return Step::kMalformed;
  const Visibility visibility = VisibilityOf(record, read_ts_);
  if (visibility == Visibility::kOlder) {
    // A varint's first byte exceeds the limit exactly if its value does.
    const char* hint = record.last_change;
    if (hint == nullptr || static_cast<uint8_t>(hint[kTimestampBytes]) <= kRowsPassedMax) {
      return Step::kNext;
    }
    last_change_.assign(hint, kTimestampBytes);
    for (char& byte : last_change_) byte = static_cast<char>(~byte);
    // Even a wrong hint must not lead backwards.
    if (std::memcmp(last_change_.data(), version, kTimestampBytes) > 0) return Step::kSeek;
    last_change_.clear();
    return Step::kNext;
  }
  passed_ = 0;
  if (visibility == Visibility::kNone) {
    decided_ = true;
    return Step::kNext;
  }
  if (!DecodeUserKey({data_key_.data(), data_key_.length()}, groups_read_, &user_key_)) {
    groups_read_ = 0;
    return Step::kMalformed;
  }
  groups_read_ = (data_key_.length() - 1) / kEncodedGroupBytes - 1;
  is_short_ = record.has_short_value;
  value_ = record.short_value;
  if (!is_short_) {
    for (size_t index = 0; index < kTimestampBytes; index++) {
      inverted_start_[index] = static_cast<uint8_t>(~record.start_ts >> (56 - 8 * index));
    }
    value_ = {reinterpret_cast<const char*>(inverted_start_), kTimestampBytes};
  }
  return Step::kRow;
}

VisibleVersions::Step VisibleVersions::Pass() {
  passed_ += 1;
  if (passed_ <= kRowsPassedMax) return Step::kNext;
  passed_ = 0;
  return Step::kSeek;
}

std::string VisibleVersions::Target() const {
  if (!decided_) return data_key_ + (last_change_.empty() ? inverted_read_ts_ : last_change_);
  return data_key_ + std::string(kTimestampBytes + 1, static_cast<char>(0xff));
}

}  // namespace sampan
