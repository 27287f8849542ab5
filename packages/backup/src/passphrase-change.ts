// Detects that a backup is made with another passphrase than the one before. A mistyped or replaced
// passphrase would otherwise be noticed only when a restore fails.

import { listFolders } from "./catalog.ts";
import type { Destination } from "./destinations/destination.ts";
import { deriveKeys } from "./encryption.ts";
import { isUnreadable, type Manifest, readManifest } from "./manifest.ts";

/** Compares the passphrase with that of the newest readable backup. */
export async function passphraseWarnings(
  destination: Destination,
  passphrase: string | null,
): Promise<string[]> {
  for (const { id } of (await listFolders(destination)).reverse()) {
    const manifest = await readIfPossible(destination, id);
    if (manifest === null) continue;
    if (!(await isOther(manifest, passphrase))) return [];
    if (passphrase === null) {
      return [`the previous backup, ${id}, is encrypted, but no passphrase was given for this one`];
    }
    const remedy =
      "if that is intended, store both passphrases; if not, correct it and back up again";
    return [`the passphrase differs from that of the previous backup, ${id}; ${remedy}`];
  }
  return [];
}

export async function hasOtherPassphrase(
  destination: Destination,
  id: string,
  passphrase: string,
): Promise<boolean> {
  const manifest = await readIfPossible(destination, id);
  return manifest !== null && (await isOther(manifest, passphrase));
}

/** Returns false if the backup is not encrypted. */
async function isOther({ encryption }: Manifest, passphrase: string | null): Promise<boolean> {
  if (encryption === null) return false;
  if (passphrase === null) return true;
  const { check } = await deriveKeys(passphrase, Buffer.from(encryption.salt, "hex"));
  return check !== encryption.check;
}

async function readIfPossible(destination: Destination, id: string): Promise<Manifest | null> {
  try {
    return (await readManifest(destination, id))?.manifest ?? null;
  } catch (error) {
    if (!isUnreadable(error)) throw error;
    return null;
  }
}
