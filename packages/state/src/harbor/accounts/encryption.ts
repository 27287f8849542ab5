// Harbor's stored secrets. It hashes passwords with PBKDF2, and encrypts other secrets with AES-CFB,
// which has no authentication tag: a wrong key shows only in results that are not text.

import { isUtf8 } from "node:buffer";
import { createDecipheriv } from "node:crypto";
import { IoError } from "@sampan/env";
import type { Row } from "./queries.ts";

const header = "<enc-v1>";
const ivBytes = 16;
const keySizes = [16, 24, 32];
/** Fewer than one in 100,000 random strings of this length is text. */
const proofCharsMin = 16;
const keyHint =
  "use secret/keys/secretkey in Harbor's data volume, or secretKey in the Secret of its core";

/** Without the header, these kinds are in base64. The others are then in plain text. */
const encodedKinds: readonly Row["kind"][] = ["setting", "CLI secret", "OIDC tokens"];

/** Throws if the key is wrong. A single secret that was encrypted with an earlier key becomes null. */
export function decryptRows(rows: readonly Row[], keyFile: Uint8Array): Row[] {
  const key = keyIn(keyFile);
  const results: (string | null)[] = [];
  const decrypted = rows.map((row) => {
    const stored = row.value ?? "";
    if (!stored.startsWith(header)) {
      const isEncoded = encodedKinds.includes(row.kind);
      return { ...row, value: isEncoded ? textOf(Buffer.from(stored, "base64")) : stored };
    }
    const value = decrypt(Buffer.from(stored.slice(header.length), "base64"), key);
    if (value !== "") results.push(value);
    return { ...row, value };
  });
  const texts = results.filter((value) => value !== null);
  const failures = results.length - texts.length;
  const isProven = texts.length > failures || texts.some(({ length }) => length >= proofCharsMin);
  if (failures === 0 || isProven) return decrypted;
  throw new IoError("invalid", `the secret key does not decrypt Harbor's secrets; ${keyHint}`);
}

/** Accepts a line ending, which an editor or `echo` adds. */
function keyIn(file: Uint8Array): Uint8Array {
  if (keySizes.includes(file.length)) return file;
  const line = Buffer.from(file)
    .toString("latin1")
    .replace(/\r?\n$/, "");
  if (keySizes.includes(line.length)) return Buffer.from(line, "latin1");
  throw new IoError("invalid", `the secret key has ${line.length} bytes instead of 16; ${keyHint}`);
}

function decrypt(bytes: Buffer, key: Uint8Array): string | null {
  if (bytes.length < ivBytes) return null;
  const decipher = createDecipheriv(`aes-${key.length * 8}-cfb`, key, bytes.subarray(0, ivBytes));
  return textOf(Buffer.concat([decipher.update(bytes.subarray(ivBytes)), decipher.final()]));
}

function textOf(bytes: Buffer): string | null {
  const text = bytes.toString();
  return isUtf8(bytes) && !/[^\P{Cc}\t\r\n]/u.test(text) ? text : null;
}

/** The parameters of each `password_version`. */
const schemes = new Map([
  ["sha1", "pbkdf2-sha1$i=4096"],
  ["sha256", "pbkdf2-sha256$i=4096"],
  ["pbkdf2_sha256", "pbkdf2-sha256$i=600000"],
]);

/** Returns the hash of a user or a robot as a PHC string, or null if its form is unknown. */
export function hashOf({ value, salt, algorithm }: Row): string | null {
  const scheme = schemes.get(algorithm ?? "");
  if (scheme === undefined || value === null || !/^[0-9a-f]{32}$/.test(value)) return null;
  const parts = [Buffer.from(salt ?? ""), Buffer.from(value, "hex")];
  return ["", scheme, ...parts.map((part) => part.toString("base64").replace(/=+$/, ""))].join("$");
}
