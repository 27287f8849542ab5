// The JavaScript functions that open, position and read cursors, and that read visible rows.

#include "cursor.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "javascript.h"
#include "visible_read.h"

namespace sampan {

namespace {

// Encodes a fill result for JavaScript: the size of the rows, 0 at the end, or the negated page
// size that the next row needs.
double FilledNumber(const Filled& filled) {
  return filled.needed > 0 ? -static_cast<double>(filled.needed)
                           : static_cast<double>(filled.bytes);
}

class PageFilled : public Answer {
 public:
  // Read thread. A borrower's page may be gone by now, so its rows wait in a buffer until Settle.
  PageFilled(napi_deferred deferred, napi_ref reference, Cursor* cursor, Page page)
      : deferred_(deferred), page_(reference), target_(page.data) {
    if (cursor->Owner()->IsBorrowed()) {
      rows_.reset(new uint8_t[page.bytes]);
      page.data = rows_.get();
    }
    filled_ = cursor->FillFull(page);
  }

  void Settle(napi_env env, const Answers& answers) override {
    if (rows_ != nullptr) std::memcpy(target_, rows_.get(), filled_.bytes);
    napi_delete_reference(env, page_);
    if (filled_.failure) {
      answers.Reject(env, deferred_, filled_.failure);
    } else {
      answers.Resolve(env, deferred_, NumberValue(env, FilledNumber(filled_)));
    }
  }

 private:
  const napi_deferred deferred_;
  // Keeps the page from being garbage-collected while a thread writes to it.
  const napi_ref page_;
  uint8_t* const target_;
  std::unique_ptr<uint8_t[]> rows_;
  Filled filled_;
};

// openCursor(database, family, snapshot, lower, upper, reverse, keysOnly, readTs): CursorHandle. A
// null `snapshot` takes a new one, and a null `upper` means no bound. `readTs` (eight bytes,
// big-endian) selects a forward MVCC scan (versions.h); null selects all raw rows.
napi_value OpenCursor(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto database = arguments.Object<Database>(0);
  if (!arguments.Ok()) return nullptr;
  CursorRange range;
  range.family = arguments.Family(1, *database);
  std::shared_ptr<Snapshot> snapshot;
  if (!arguments.IsNull(2)) snapshot = arguments.Object<Snapshot>(2);
  range.aim.lower = arguments.Copy(3);
  range.has_upper = !arguments.IsNull(4);
  if (range.has_upper) range.aim.upper = arguments.Copy(4);
  range.reverse = arguments.Flag(5);
  range.aim.keys_only = arguments.Flag(6);
  if (!arguments.IsNull(7)) range.aim.read_ts = arguments.Copy(7);
  if (!arguments.Ok()) return nullptr;
  if (const Failure closed = database->Usable()) return Throw(env, *database, closed);
  if (snapshot == nullptr) snapshot = std::make_shared<Snapshot>(database);
  return Box(env, std::make_shared<Cursor>(database, std::move(snapshot), std::move(range)));
}

// aimCursor(cursor, lower, upper, keysOnly, readTs, skip, drop, separator): void. Restarts a
// bounded MVCC cursor on a new range. With a null `separator` it returns rows; otherwise see
// Joining. The cursor must have no read in flight.
napi_value AimCursor(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto cursor = arguments.Object<Cursor>(0);
  Aim aim;
  aim.lower = arguments.Copy(1);
  aim.upper = arguments.Copy(2);
  aim.keys_only = arguments.Flag(3);
  aim.read_ts = arguments.Copy(4);
  if (!arguments.IsNull(7)) {
    aim.joining = Joining{arguments.Number(5), arguments.Number(6), arguments.Text(7)};
  }
  if (!arguments.Ok()) return nullptr;
  Database& database = *cursor->Owner();
  if (const Failure closed = database.Usable()) return Throw(env, database, closed);
  if (!cursor->CanAim()) {
    return Throw(env, database, Failure(Code::kInvalid, "aim requires readTs and an upper bound"));
  }
  cursor->AimAt(std::move(aim));
  return nullptr;
}

// countCursor(cursor, skip, limit, keyPart, partFrom, valueStart, markEvery, endsWithPage): void.
// Call directly after aimCursor; see Counting.
napi_value CountCursor(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto cursor = arguments.Object<Cursor>(0);
  Counting counting;
  counting.skip = arguments.Number(1);
  counting.limit = arguments.Number(2);
  counting.key_part = arguments.Copy(3);
  counting.part_from = arguments.Number(4);
  counting.value_start = arguments.Copy(5);
  counting.mark_every = arguments.Number(6);
  counting.ends_with_page = arguments.Flag(7);
  if (arguments.Ok()) cursor->Count(std::move(counting));
  return nullptr;
}

// seekCursor(cursor, key): void
napi_value SeekCursor(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto cursor = arguments.Object<Cursor>(0);
  std::string key = arguments.Copy(1);
  if (arguments.Ok()) cursor->Seek(std::move(key));
  return nullptr;
}

// Reads arguments 1 and 2 of a fill call: page and rowsMax.
Page PageOf(Arguments* arguments) {
  Page page;
  arguments->Bytes(1, &page.data, &page.bytes);
  page.rows_max = arguments->Number(2);
  return page;
}

// fillCached(cursor, page, rowsMax): number (see FilledNumber), or undefined on a cache miss.
napi_value FillCached(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto cursor = arguments.Object<Cursor>(0);
  const Page page = PageOf(&arguments);
  if (!arguments.Ok()) return nullptr;
  Database& database = *cursor->Owner();
  if (const Failure closed = database.Usable()) return Throw(env, database, closed);
  const Filled filled = cursor->FillCached(page);
  if (filled.failure.code == Code::kIncomplete) return nullptr;
  if (filled.failure) return Throw(env, database, filled.failure);
  return NumberValue(env, FilledNumber(filled));
}

// fill(cursor, page, rowsMax): Promise<number> (see FilledNumber). Until it settles, the cursor may
// only be closed and the page must not be touched.
napi_value FillFull(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto cursor = arguments.Object<Cursor>(0);
  const Page page = PageOf(&arguments);
  if (!arguments.Ok()) return nullptr;
  napi_ref reference = nullptr;
  napi_create_reference(env, arguments.Value(1), 1, &reference);
  const Promise promise(env);
  const napi_deferred deferred = promise.deferred;
  const Failure failure = cursor->Owner()->RunRead([cursor, page, reference, deferred] {
    return std::make_unique<PageFilled>(deferred, reference, cursor.get(), page);
  });
  if (failure) {
    napi_delete_reference(env, reference);
    cursor->Owner()->AnswersOut().Reject(env, deferred, failure);
  }
  return promise.value;
}

// closeCursor(cursor): void. Idempotent.
napi_value CloseCursor(napi_env env, napi_callback_info info) {
  Arguments(env, info).Unbox<Cursor>(0);
  return nullptr;
}

// The arguments 0 to 5 of a read of visible rows: database, snapshot or null, the column families of
// the write records and of the long values, request (visible_read.h), and the request's length.
struct VisibleCall {
  explicit VisibleCall(Arguments* arguments) : database(arguments->Object<Database>(0)) {
    if (!arguments->Ok()) return;
    if (!arguments->IsNull(1)) snapshot = arguments->Object<Snapshot>(1);
    writes = arguments->Family(2, *database);
    values = arguments->Family(3, *database);
    uint8_t* data = nullptr;
    arguments->Bytes(4, &data, &request.length);
    request.data = reinterpret_cast<const char*>(data);
    request.length = std::min<size_t>(request.length, arguments->Number(5));
  }

  VisibleSource Source(ReadTier tier) const {
    const ReadView view = snapshot == nullptr ? ReadView() : snapshot->View();
    return {&database->Rocks(), writes, values, view, tier};
  }

  std::shared_ptr<Database> database;
  std::shared_ptr<Snapshot> snapshot;
  size_t writes = 0;
  size_t values = 0;
  // Valid only during the call.
  ByteView request;
};

// readVisibleCached(…, page): true if `page` was filled, or undefined if a thread must do that.
napi_value ReadVisibleCached(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const VisibleCall call(&arguments);
  Page page;
  arguments.Bytes(6, &page.data, &page.bytes);
  if (!arguments.Ok()) return nullptr;
  if (const Failure closed = call.database->Usable()) return Throw(env, *call.database, closed);
  if (call.database->Rocks().IsWalStalled()) return nullptr;
  const Filled filled = ReadVisible(call.Source(ReadTier::kCached), call.request, page);
  if (filled.needed > 0 || filled.failure.code == Code::kIncomplete) return nullptr;
  if (filled.failure) return Throw(env, *call.database, filled.failure);
  napi_value result = nullptr;
  napi_get_boolean(env, true, &result);
  return result;
}

class VisibleFilled : public Answer {
 public:
  // Read thread. The page grows if its first row needs that.
  VisibleFilled(napi_deferred deferred, const VisibleSource& source, ByteView request, size_t bytes,
                napi_ref memory)
      : deferred_(deferred), memory_(memory) {
    for (; bytes > 0; bytes = filled_.needed) {
      page_.reset(new uint8_t[bytes]);
      filled_ = ReadVisible(source, request, {page_.get(), bytes, 0});
    }
  }

  size_t Bytes() const override { return filled_.bytes; }

  void Settle(napi_env env, const Answers& answers) override {
    napi_value page = nullptr;
    void* data = nullptr;
    size_t room = 0;
    if (memory_ != nullptr) {
      napi_get_reference_value(env, memory_, &page);
      napi_delete_reference(env, memory_);
      napi_get_buffer_info(env, page, &data, &room);
    }
    Failure failure = filled_.failure;
    if (!failure && data != nullptr && filled_.bytes <= room) {
      std::memcpy(data, page_.get(), filled_.bytes);
    } else if (!failure) {
      failure = NewBuffer(env, reinterpret_cast<char*>(page_.get()), filled_.bytes, &page);
    }
    if (failure) {
      answers.Reject(env, deferred_, failure);
    } else {
      answers.Resolve(env, deferred_, page);
    }
  }

 private:
  const napi_deferred deferred_;
  // The read thread does not write to it, because a borrower's memory may be gone by then.
  const napi_ref memory_;
  std::unique_ptr<uint8_t[]> page_;
  Filled filled_;
};

// readVisible(…, pageBytes, memory): Promise<Buffer>, the page. That is `memory`, unless it is null
// or too small. A null snapshot takes a new one.
napi_value ReadVisibleFull(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  VisibleCall call(&arguments);
  const size_t bytes = std::max<size_t>(1, arguments.Number(6));
  if (!arguments.Ok()) return nullptr;
  if (const Failure closed = call.database->Usable()) return Throw(env, *call.database, closed);
  if (call.snapshot == nullptr) call.snapshot = std::make_shared<Snapshot>(call.database);
  std::string request(call.request.data, call.request.length);
  napi_ref memory = nullptr;
  if (!arguments.IsNull(7)) napi_create_reference(env, arguments.Value(7), 1, &memory);
  const Promise promise(env);
  const napi_deferred deferred = promise.deferred;
  const Failure failure =
      call.database->RunRead([call, request = std::move(request), bytes, memory, deferred] {
        return std::make_unique<VisibleFilled>(deferred, call.Source(ReadTier::kFull),
                                               ByteView{request.data(), request.size()}, bytes,
                                               memory);
      });
  if (failure) {
    if (memory != nullptr) napi_delete_reference(env, memory);
    call.database->AnswersOut().Reject(env, deferred, failure);
  }
  return promise.value;
}

}  // namespace

const std::vector<Call> cursor_calls = {
    {"openCursor", OpenCursor},   {"aimCursor", AimCursor},   {"countCursor", CountCursor},
    {"seekCursor", SeekCursor},   {"fillCached", FillCached}, {"fill", FillFull},
    {"closeCursor", CloseCursor},
    {"readVisibleCached", ReadVisibleCached},
    {"readVisible", ReadVisibleFull},
};

}  // namespace sampan
