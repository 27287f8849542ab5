// A blob as a sequence of 16-bit units, in which gzip's Huffman coding is undone but its LZ77 matches
// are not. After a change, the bits of a deflate stream differ up to its end, but the units are soon
// the same again. They include each block's code table, so no knowledge of the compressor is needed.
//
//   0..255           a byte. It is Huffman-coded between `table` and `endOfBlock`, and plain elsewhere.
//   256..511         a match of 3 to 258 bytes; its distance follows
//   512              a match of 258 bytes in its longer code, which some compressors use
//   513              the end of a Huffman block
//   1024 + n         n plain bits, which follow as bytes: padding, or the header of a stored block
//   2048 + n         the header of a Huffman block, which has n bits and follows as bytes
//   32768 + d - 1    the distance d of a match

export const firstLength = 256;
export const longestInLongCode = 512;
export const endOfBlock = 513;
export const plainBits = 1024;
export const table = 2048;
/** No blob has this unit. */
export const filler = 32767;
export const firstDistance = 32768;

/** Three bits, three counts, 19 lengths of the length code, and 320 code lengths of 7 bits each. */
export const headerBitsMax = 3 + 14 + 19 * 3 + 320 * 7;
/** The most units that the splitter writes in one step. */
export const stepUnitsMax = 1 + Math.ceil(headerBitsMax / 8);
