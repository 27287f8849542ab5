// Finds the root CA in the server's certificate file, for clients to download.

import { X509Certificate } from "node:crypto";
import { readPem } from "./key-pair.ts";

/** Returns the file's self-signed certificate as PEM, or null. The file may also hold a key. */
export async function readRootCertificate(path: string | null): Promise<string | null> {
  if (path === null) return null;
  const pem = await readPem(path);
  if (!pem.ok) return null;
  const blocks = pem.value.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g);
  try {
    const chain = (blocks ?? []).map((block) => new X509Certificate(block));
    return chain.findLast((each) => each.verify(each.publicKey))?.toString() ?? null;
  } catch {
    // A renewal may be writing the file.
    return null;
  }
}
