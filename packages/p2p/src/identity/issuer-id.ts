// A supernode's issuer ID ends the serial number of each certificate that it issues. It renews an
// expired certificate only if it finds that ID: the node was then a member here, and a later
// eviction would be on this supernode's list. Another list, or an old copy of this one, may lack it.
// The ID is therefore stored outside the key directory, and is neither copied nor backed up.

import { type Env, errorMessage } from "@sampan/env";
import { readFiles, replaceFiles } from "./key-files.ts";

const fileName = "issuer-id";
const idBytes = 7;

export function drawIssuerId({ random }: Env): Buffer {
  return Buffer.from(random.bytes(idBytes));
}

/** Replaces a missing or damaged ID. One that cannot be stored lasts until the process ends. */
export async function openIssuerId(env: Env, directory: string): Promise<Buffer> {
  const drawn = drawIssuerId(env);
  try {
    const files = await readFiles(directory, [fileName]);
    const saved = Buffer.from(files?.[fileName] ?? "", "hex");
    if (saved.length === idBytes) return saved;
    await replaceFiles(directory, { [fileName]: `${drawn.toString("hex")}\n` });
  } catch (error) {
    const what = "cannot store the issuer ID; nodes that are offline for a week may need a token";
    env.log.warn(what, { reason: errorMessage(error) });
  }
  return drawn;
}

export function hasIssuerId(serialNumber: string, id: Buffer): boolean {
  return serialNumber.toLowerCase().endsWith(id.toString("hex"));
}
