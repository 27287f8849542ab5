// Looks for programs in an archive that belongs to a model.

import { isCompressed, isTarHeader, tarBlockBytes } from "./runnable.core.ts";

/** ELF and WebAssembly. A script needs one of them as its interpreter. */
const programMagic: readonly number[] = [0x7f454c46, 0x0061736d];

/**
 * Returns false only for an uncompressed tar archive in which no file starts like a program. Every
 * file starts at a block, so this needs no parser, and cannot disagree with a runtime's.
 */
export async function mayHoldProgram(chunks: AsyncIterable<Uint8Array>): Promise<boolean> {
  let rest = Buffer.alloc(0);
  let isTar = false;
  for await (const chunk of chunks) {
    const bytes = Buffer.concat([rest, chunk]);
    let at = 0;
    for (; at + tarBlockBytes <= bytes.length; at += tarBlockBytes) {
      if (!isTar) {
        const header = bytes.subarray(0, tarBlockBytes);
        if (isCompressed(header) || !isTarHeader(header)) return true;
        isTar = true;
      }
      if (programMagic.includes(bytes.readUInt32BE(at))) return true;
    }
    rest = bytes.subarray(at);
  }
  return !isTar || rest.length > 0;
}
