// A minimal tar writer (POSIX ustar and PAX) for test layers. The owner and time are 0 unless they
// are given, so the output is reproducible.

export type TarEntry = TarAttributes &
  (
    | { readonly type: "file"; readonly bytes: Uint8Array }
    | { readonly type: "folder" | "fifo" }
    /** `link` is a symbolic link. */
    | { readonly type: "link" | "hardlink"; readonly target: string }
    | { readonly type: "char" | "block"; readonly major: number; readonly minor: number }
    /** An entry with any type flag, such as GNU's "L" for the long name of the next one. */
    | { readonly type: "other"; readonly flag: string; readonly bytes: Uint8Array }
  );

interface TarAttributes {
  readonly path: string;
  readonly mode?: number;
  readonly uid?: number;
  readonly gid?: number;
  readonly modifiedSeconds?: number;
  /** The records of a PAX header before the entry. */
  readonly pax?: Readonly<Record<string, string | Uint8Array>>;
  /** Bytes to put into the header, by their offset. */
  readonly patch?: Readonly<Record<number, string | Uint8Array>>;
}

const blockBytes = 512;
const pathBytesMax = 100;

export function tarArchive(entries: readonly TarEntry[]): Uint8Array {
  // Two blocks of zeros end an archive.
  return Buffer.concat([...entries.flatMap(blocksOf), new Uint8Array(2 * blockBytes)]);
}

function blocksOf(entry: TarEntry): Uint8Array[] {
  const content = "bytes" in entry ? entry.bytes : new Uint8Array(0);
  const blocks = [header(entry, content.length), content, padding(content.length)];
  if (entry.pax === undefined) return blocks;
  const bytes = Buffer.concat(Object.entries(entry.pax).map(paxRecord));
  return [...blocksOf({ type: "other", flag: "x", path: "PaxHeader", bytes }), ...blocks];
}

function paxRecord([key, value]: [string, string | Uint8Array]): Buffer {
  const rest = Buffer.concat([` ${key}=`, value, "\n"].map((part) => Buffer.from(part)));
  // The length counts its own digits.
  const length = rest.length + String(rest.length + String(rest.length).length).length;
  return Buffer.concat([Buffer.from(String(length)), rest]);
}

const typeFlags = { file: 0, hardlink: 1, link: 2, char: 3, block: 4, folder: 5, fifo: 6 } as const;

function header(entry: TarEntry, size: number): Uint8Array {
  const block = Buffer.alloc(blockBytes);
  const path = entry.type === "folder" ? `${entry.path}/` : entry.path;
  if (Buffer.byteLength(path) > pathBytesMax)
    throw new RangeError(`path too long for tar: ${path}`);
  const mode = entry.mode ?? (entry.type === "folder" || entry.type === "link" ? 0o755 : 0o644);
  block.write(path, 0);
  block.write(octal(mode, 7), 100);
  block.write(octal(entry.uid ?? 0, 7), 108);
  block.write(octal(entry.gid ?? 0, 7), 116);
  block.write(octal(size, 11), 124);
  block.write(octal(entry.modifiedSeconds ?? 0, 11), 136);
  block.write(entry.type === "other" ? entry.flag : String(typeFlags[entry.type]), 156);
  if ("target" in entry) block.write(entry.target, 157);
  block.write("ustar\0" + "00", 257);
  if ("major" in entry) block.write(`${octal(entry.major, 7)}\0${octal(entry.minor, 7)}`, 329);
  for (const [offset, bytes] of Object.entries(entry.patch ?? {})) {
    block.set(Buffer.from(bytes), Number(offset));
  }
  // The checksum is taken with its own field filled with spaces.
  block.fill(" ", 148, 156);
  const sum = block.reduce((total, byte) => total + byte, 0);
  block.write(`${octal(sum, 6)}\0 `, 148);
  return block;
}

function octal(value: number, digits: number): string {
  return value.toString(8).padStart(digits, "0");
}

function padding(bytes: number): Uint8Array {
  return new Uint8Array((blockBytes - (bytes % blockBytes)) % blockBytes);
}
