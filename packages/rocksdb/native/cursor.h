// An iterator that returns rows in pages. It reads cached data on the JavaScript thread. On a cache
// miss it continues on a read thread, with a second iterator that may block on the disk.
//
//   page   row*, each row aligned to four bytes
//   row    key length (u32) | value length (u32) | key | value         in native byte order
//
// An MVCC cursor (versions.h) returns user keys and their values. For a long value it returns the
// suffix of its key in the default column family, with the highest bit of the length set. It can be
// re-aimed at another range and timestamp, which is much cheaper than opening a new cursor. It can
// also join the keys into one string:
//
//   page   rows (u32) | text
//
// or count the keys and return some of them:
//
//   page   count so far (u32) | end of range (u32, 0 or 1) | row*
//   value  one byte: 1 for a requested key, 2 for a mark, 3 for both

#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "database.h"
#include "snapshot.h"
#include "versions.h"

namespace sampan {

// How keys are joined: each without its first `skip` and last `drop` bytes, with `separator`.
struct Joining {
  size_t skip = 0;
  size_t drop = 0;
  std::string separator;
};

// Which keys are counted, and which are returned: `limit` keys after the first `skip`.
struct Counting {
  size_t skip = 0;
  size_t limit = 0;
  // A key must contain this after its first `part_from` bytes. Empty matches all keys.
  std::string key_part;
  size_t part_from = 0;
  // A value must start with this. A long value matches only if this is empty.
  std::string value_start;
  // Keys number 0, `mark_every` and so on are also returned, as marks. 0 disables marks.
  size_t mark_every = 0;
  // Stops counting after the last requested key.
  bool ends_with_page = false;
  // The count so far.
  size_t total = 0;
};

// The part of a column family to scan. AimAt replaces it.
struct Aim {
  std::string lower;
  std::string upper;
  bool keys_only = false;
  // An eight-byte timestamp selects a forward MVCC scan. Empty selects all raw rows.
  std::string read_ts;
  // For MVCC scans only. At most one of the two is set.
  std::optional<Joining> joining;
  std::optional<Counting> counting;
};

struct CursorRange {
  size_t family = 0;
  bool has_upper = false;
  bool reverse = false;
  Aim aim;
};

// The caller's buffer for rows, and the maximum number of rows.
struct Page {
  uint8_t* data = nullptr;
  size_t bytes = 0;
  size_t rows_max = 0;
};

// The result of filling a page.
struct Filled {
  // The size of the rows; 0 at the end of the range.
  size_t bytes = 0;
  // If not 0, the page is empty because the next row needs a page of this size.
  size_t needed = 0;
  // kIncomplete means a cache miss; retry on a read thread.
  Failure failure;
};

class Cursor : public Resource {
 public:
  static constexpr uint32_t kHandleKind = 0x63757273;

  // Reads from `snapshot`.
  Cursor(std::shared_ptr<Database> database, std::shared_ptr<Snapshot> snapshot, CursorRange range);
  ~Cursor() override;
  Cursor(const Cursor&) = delete;
  Cursor& operator=(const Cursor&) = delete;

  // Positions the cursor before the first row at or beyond the key, in its direction.
  void Seek(std::string key);

  // AimAt restarts a bounded MVCC cursor with a new MVCC aim. It keeps the same snapshot.
  bool CanAim() const { return versions_.has_value() && range_.has_upper; }
  void AimAt(Aim aim);
  // Makes the cursor count keys. Call directly after AimAt.
  void Count(Counting counting) { range_.aim.counting = std::move(counting); }

  // JavaScript thread. Reads only cached data.
  Filled FillCached(const Page& page);
  // Read thread, after FillCached was incomplete. Nothing else may use the cursor meanwhile.
  Filled FillFull(const Page& page);

  const std::shared_ptr<Database>& Owner() const { return database_; }

  void Free() override;

 private:
  // Where the next row is: at the iterator, or to be found by seeking to `target_`.
  enum class Place { kStart, kAt, kAfter, kIterator, kEnd };

  // A lazily created iterator and the options that hold its bounds.
  struct Walk {
    rocksdb_readoptions_t* options = nullptr;
    rocksdb_iterator_t* iterator = nullptr;
  };

  Tombstones FindTombstones() const;
  void SetBounds(rocksdb_readoptions_t* options) const;
  rocksdb_iterator_t* Iterator(ReadTier tier);
  rocksdb_iterator_t* Placed(ReadTier tier);
  Failure TakeEnd(rocksdb_iterator_t* iterator);
  void Position(rocksdb_iterator_t* iterator);
  void SeekTarget(rocksdb_iterator_t* iterator) const;
  void Step(rocksdb_iterator_t* iterator) const;
  Filled Fill(const Page& page, ReadTier tier);
  Filled FillVisible(const Page& page, ReadTier tier);
  template <typename Writer>
  Filled WalkVisible(Writer* writer, ReadTier tier);
  template <typename Writer>
  bool PutVisible(Writer* writer, Filled* filled);
  void GoOnAtLooked();

  const std::shared_ptr<Database> database_;
  const std::shared_ptr<Snapshot> snapshot_;
  CursorRange range_;
  // Taken before the iterators are created, so it covers them wherever they are aimed.
  const std::shared_ptr<const DeletedRanges> deleted_;
  Tombstones tombstones_;
  const uint64_t wal_phase_ = database_->Rocks().WalPhase();

  Walk cached_;
  Walk full_;
  // Which of the two iterators is on the next row, if `place_` is kIterator.
  ReadTier at_ = ReadTier::kCached;
  Place place_ = Place::kStart;
  std::string target_;
  std::optional<VisibleVersions> versions_;
};

}  // namespace sampan
