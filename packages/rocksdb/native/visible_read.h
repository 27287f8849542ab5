// Reads one page of the rows that are visible at a timestamp (versions.h), from a list of ranges, in
// either direction, with their long values. It keeps nothing between pages, so any thread may call it
// while the database and the snapshot are open. Numbers are in native byte order.
//
//   request  flags (u32) | entries max (u32) | timestamp (8 bytes, big-endian) | range*
//   range    start length (u32) | end length (u32) | start | end              user keys, not aligned
//            The end length 0xffffffff means no bound, and 0xfffffffe that `start` is the only key.
//
//   page     entries | ranges done | end of the entries | start and length of the passed key
//            | versions examined (u32 each) | entry*
//   entry    a row as in cursor.h, or the end of a range: the lengths 0xffffffff and 0
//
// The passed key is the last one that was dealt with in an unfinished range. Its start is 0 if there
// is none.

#pragma once

#include "cursor.h"
#include "store.h"

namespace sampan {

// The rows are in the column family `writes`, and their long values in `values`.
struct VisibleSource {
  Store* store = nullptr;
  size_t writes = 0;
  size_t values = 0;
  // Without a snapshot, a long value may be deleted during the read. Only kCached allows that.
  ReadView view;
  ReadTier tier = ReadTier::kCached;
};

// Fills `page`, whose `rows_max` is not used. With kCached, the call takes about a millisecond at most,
// and fails with kIncomplete if it has no entry by then.
Filled ReadVisible(const VisibleSource& source, ByteView request, const Page& page);

}  // namespace sampan
