// Join keys are the two cluster files with which a node makes its own join tokens: authority.crt
// and join.key. Unlike a token they never expire. They cannot sign certificates, tickets or hashes.

import { X509Certificate } from "node:crypto";
import { type Env, errorMessage, IoError } from "@sampan/env";
import { fingerprintOf } from "./certificate.ts";
import { type JoinToken, joinKeyBytes, writeJoinToken } from "./join-token.ts";
import { readFiles } from "./key-files.ts";

/** The token is used at once, so its lifetime only has to cover clock skew. */
const tokenLifeMs = 3_600_000;

/** Throws IoError `incomplete`, `corrupt` or `io`. */
export async function tokenFromJoinKeys(env: Env, directory: string): Promise<JoinToken> {
  const next = "copy authority.crt and join.key from the cluster's keys";
  const files = await readFiles(directory, ["authority.crt", "join.key"]);
  if (files === null) throw new IoError("incomplete", `${directory} has no join keys: ${next}`);
  try {
    const authority = fingerprintOf(new X509Certificate(files["authority.crt"]));
    const key = Buffer.from(files["join.key"], "base64");
    if (key.length !== joinKeyBytes) throw new Error(`join.key must contain ${joinKeyBytes} bytes`);
    return writeJoinToken(env, { lifeMs: tokenLifeMs, authority, key });
  } catch (error) {
    const what = `invalid join keys in ${directory}: ${errorMessage(error)}`;
    throw new IoError("corrupt", `${what}; ${next}`, error);
  }
}
