// Parses the record of a task, and refuses what the store cannot do.

import { errorMessage } from "@sampan/env";
import { type ApiVersion, timestampMax } from "../../core/index.ts";
import { EncryptionMethod, StreamBackupTaskInfo } from "../../proto/brpb.ts";
import { createFileCipher, ivBytes } from "../backup/cipher.ts";
import { TaskFailure } from "./task-errors.ts";

/** Throws a `TaskFailure`. */
export function parseTask(record: Uint8Array, apiVersion: ApiVersion): StreamBackupTaskInfo {
  const decoded = StreamBackupTaskInfo.decode(record);
  if (!decoded.ok) {
    const { code, text } = decoded.error;
    throw unsupported(code === "unsupported-field" ? text : "the task's record in PD is damaged");
  }
  if (apiVersion === "v2") {
    throw unsupported("BR's log omits the keys of API V2; use `sampan kv backup --continuous`");
  }
  const { masterKeyConfig = null, plaintextDataKey = null } = decoded.value.securityConfig ?? {};
  if (masterKeyConfig !== null) {
    throw unsupported(
      "--master-key is not supported; use --log.crypter.key, or the bucket's encryption",
    );
  }
  if (plaintextDataKey !== null && plaintextDataKey.cipherType <= EncryptionMethod.plaintext) {
    throw unsupported("the task has a key but no encryption method");
  }
  try {
    createFileCipher(plaintextDataKey, Buffer.alloc(ivBytes));
  } catch (error) {
    throw unsupported(errorMessage(error));
  }
  return { ...decoded.value, endTs: decoded.value.endTs || timestampMax };
}

export function unsupported(cause: string): TaskFailure {
  return new TaskFailure("unsupported", `${cause}. Remove this task with \`br log stop\``);
}
