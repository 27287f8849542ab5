// SQL literals for keys and values. They are hexadecimal, so no data can be read as SQL, and
// dollar-quoted, so they do not depend on standard_conforming_strings.

export function bytesLiteral(bytes: Uint8Array): string {
  return `$$\\x${hex(bytes)}$$::bytea`;
}

export function bytesArrayLiteral(list: readonly (Uint8Array | null)[]): string {
  const items = list.map((bytes) => (bytes === null ? "NULL" : `\\\\x${hex(bytes)}`));
  return `$$\{${items.join(",")}}$$::bytea[]`;
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("hex");
}
