// Finds a file in a small in-memory tar archive (POSIX.1-1988 ustar). Names longer than ustar's 255
// characters, which newer formats store in separate entries, are not supported.

const blockBytes = 512;

/** Returns the first regular file whose name `takes` accepts, or null if there is none. */
export function findInTar(
  archive: Uint8Array,
  takes: (name: string) => boolean,
): Uint8Array | "damaged" | null {
  let at = 0;
  while (at + blockBytes <= archive.length) {
    const header = Buffer.from(archive.buffer, archive.byteOffset + at, blockBytes);
    const size = octalIn(header, 124, 12);
    if (header[0] === 0) return null;
    if (size === null) return "damaged";
    const start = at + blockBytes;
    const type = header[156];
    const isFile = type === regular || type === 0;
    if (isFile && takes(nameIn(header))) {
      return start + size <= archive.length ? archive.subarray(start, start + size) : "damaged";
    }
    at = start + Math.ceil(size / blockBytes) * blockBytes;
  }
  return at === archive.length ? null : "damaged";
}

const regular = "0".charCodeAt(0);

function nameIn(header: Buffer): string {
  const isUstar = textIn(header, 257, 5) === "ustar";
  const prefix = isUstar ? textIn(header, 345, 155) : "";
  const name = textIn(header, 0, 100);
  return prefix === "" ? name : `${prefix}/${name}`;
}

function textIn(header: Buffer, start: number, length: number): string {
  const field = header.subarray(start, start + length);
  const end = field.indexOf(0);
  return field.toString("utf8", 0, end === -1 ? length : end);
}

function octalIn(header: Buffer, start: number, length: number): number | null {
  const text = textIn(header, start, length).trim();
  return /^[0-7]+$/.test(text) ? Number.parseInt(text, 8) : null;
}
