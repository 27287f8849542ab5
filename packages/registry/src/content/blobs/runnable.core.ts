// Decides from a blob's bytes whether a container runtime could use it as a layer or as a config.
// When in doubt the result is true, so that pull policies apply.

export const tarBlockBytes = 512;

/** gzip, zstd, bzip2 and xz, which runtimes detect by content. */
const compressionMagic: readonly (readonly number[])[] = [
  [0x1f, 0x8b],
  [0x28, 0xb5, 0x2f, 0xfd],
  [0x42, 0x5a, 0x68],
  [0xfd, 0x37, 0x7a, 0x58, 0x5a],
];

/** Returns true if the first `tarBlockBytes` of a blob start a tar archive or a compressed stream. */
export function mayBeArchive(start: Uint8Array): boolean {
  return isCompressed(start) || isTarHeader(start);
}

export function isCompressed(start: Uint8Array): boolean {
  if (compressionMagic.some((magic) => magic.every((byte, at) => start[at] === byte))) return true;
  return isSkippableZstdFrame(start);
}

function isSkippableZstdFrame([first = 0, second, third, fourth]: Uint8Array): boolean {
  return (first & 0xf0) === 0x50 && second === 0x2a && third === 0x4d && fourth === 0x18;
}

const checksumStart = 148;
const checksumEnd = 156;

/** The oldest tar format has no magic, so only the checksum identifies a header. */
export function isTarHeader(block: Uint8Array): boolean {
  if (block.length < tarBlockBytes) return false;
  const field = String.fromCharCode(...block.subarray(checksumStart, checksumEnd));
  const expected = Number.parseInt(field.replaceAll("\0", " "), 8);
  let unsigned = 0;
  let signed = 0;
  for (const [at, stored] of block.subarray(0, tarBlockBytes).entries()) {
    const byte = at >= checksumStart && at < checksumEnd ? 0x20 : stored;
    unsigned += byte;
    signed += byte < 0x80 ? byte : byte - 0x100;
  }
  return expected === unsigned || expected === signed;
}

/** Returns true if the config lists a root filesystem. Go matches JSON keys in any case. */
export function mayBeImageConfig(bytes: Uint8Array): boolean {
  const text = new TextDecoder().decode(bytes).trimStart();
  if (!text.startsWith("{")) return false;
  try {
    return Object.keys(JSON.parse(text) as object).some((key) => /^rootfs$/iu.test(key));
  } catch {
    // A streaming decoder accepts an object that is followed by other bytes.
    return true;
  }
}
