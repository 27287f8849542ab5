// The memory into which the engine reads pages. As in Node's pool of small buffers, pages are cut from
// a larger block, so that the reader's caller can own a page that was neither allocated nor copied.
// hot path

const blockBytes = 1024 * 1024;
/** The limit of a page, unless it has a single row. */
const pageBytesMax = 256 * 1024;

let block: Buffer = Buffer.alloc(0);
/** Where `free` starts in the block. */
let used = 0;
let free: Buffer = block;
/** The latest claimed page, and the values of `used` and `free` before it. */
let claimed: Buffer | null = null;
let usedBefore = 0;
let freeBefore: Buffer = block;

/** Returns the memory for the next page. The caller must call `claimPage` in the same tick. */
export function freeMemory(): Buffer {
  if (free.length >= pageBytesMax / 2) return free;
  block = Buffer.allocUnsafeSlow(blockBytes);
  used = 0;
  claimed = null;
  free = block.subarray(0, pageBytesMax);
  return free;
}

/** Protects the page from later reads, if it is in `freeMemory`. */
export function claimPage(page: Buffer): void {
  if (page.buffer !== block.buffer) return;
  claimed = page;
  usedBefore = used;
  freeBefore = free;
  used = page.byteOffset + page.length;
  free = block.subarray(used, used + pageBytesMax);
}

/** Lets the next read overwrite the page. This is optional, and keeps the memory in the CPU's cache. */
export function recyclePage(page: Buffer): void {
  if (page !== claimed) return;
  claimed = null;
  used = usedBefore;
  free = freeBefore;
}
