// Reads glibc's statistics for probe.ts, because node:ffi cannot call a function that returns a struct.

#include <malloc.h>

// The bytes that malloc has handed out and that are not yet freed, in all threads.
size_t allocated_bytes(void) {
  const struct mallinfo2 info = mallinfo2();
  return info.uordblks + info.hblkhd;
}
