// Packs several byte strings into one buffer, to pass keys from JavaScript and values back.
//
//   packed  item*, each item aligned to four bytes
//   item    length (u32, native byte order; 0xffffffff for a missing value) | bytes

#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "store.h"

namespace sampan {

inline size_t Aligned(size_t bytes) { return (bytes + 3) & ~static_cast<size_t>(3); }

// Returns false if the buffer does not contain `count` items.
bool UnpackKeys(const uint8_t* packed, size_t length, size_t count, std::vector<Key>* keys);

// Packs values one at a time into a buffer that it does not own.
class PackedWriter {
 public:
  PackedWriter(uint8_t* packed, size_t capacity) : packed_(packed), capacity_(capacity) {}

  // Returns false, and adds nothing, if the value does not fit.
  bool Add(const char* value, size_t length);
  size_t Bytes() const { return bytes_; }

 private:
  uint8_t* const packed_;
  const size_t capacity_;
  size_t bytes_ = 0;
};

size_t PackedBytes(const PinnedValues& values);

// `packed` must have at least PackedBytes bytes.
void PackValues(const PinnedValues& values, uint8_t* packed);

}  // namespace sampan
