// Reads and writes the keys in a cluster's directory. During a rotation, the usual files hold the old
// keys, and next.key holds the new ones. It is deleted only after they have replaced the usual files,
// so a crash at any point leaves one complete set.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { tryParseJson } from "@sampan/env/parse";
import { readFiles, removeFile, replaceFiles } from "./key-files.ts";
import {
  ancestorIn,
  drawSuccessor,
  type KeyFiles,
  type KeySet,
  keyFileNames,
  parseKeySet,
} from "./key-set.ts";

/**
 * `announced`: nodes accept both sets of keys, and the old one signs. `active`: the new one signs.
 * `done`: the old one is deleted.
 */
export const stages = ["announced", "active", "done"] as const;
export type Stage = (typeof stages)[number];

export type KeyState =
  | { readonly stage: "done"; readonly keys: KeySet }
  | {
      readonly stage: "announced" | "active";
      readonly keys: KeySet;
      readonly old: KeySet;
      /** The other supernodes when the rotation began. After a restart, it still waits for them. */
      readonly supernodes: readonly string[];
    };

interface NextKeys {
  readonly stage: Stage;
  readonly files: KeyFiles;
  readonly supernodes: readonly string[];
}

export type DirectoryFiles = KeyFiles & { readonly "next.key"?: string };

/** Returns null if there are no keys. Throws IoError `incomplete` or `io`. */
export async function readKeyDirectory(directory: string): Promise<DirectoryFiles | null> {
  const next = await readFiles(directory, ["next.key"]);
  const files = await readFiles(directory, keyFileNames);
  return files && { ...files, ...(await readFiles(directory, ["lineage.key"])), ...next };
}

/** Throws IoError `corrupt`. */
export function parseKeyState(directory: string, files: DirectoryFiles): KeyState {
  try {
    if (files["next.key"] === undefined) return { stage: "done", keys: parseKeySet(files) };
    const next = tryParseJson(files["next.key"]) as NextKeys;
    if (!stages.includes(next?.stage) || !Array.isArray(next.supernodes)) {
      throw new Error("next.key is damaged");
    }
    const keys = parseKeySet(next.files);
    if (next.stage === "done") return { stage: "done", keys };
    const old = parseKeySet(files);
    // The operator has copied later keys over an unfinished rotation.
    if (ancestorIn(keys, old) === undefined) return { stage: "done", keys: old };
    return { stage: next.stage, keys, old, supernodes: next.supernodes };
  } catch (error) {
    const what = `invalid cluster keys in ${directory}: ${errorMessage(error)}`;
    throw new IoError("corrupt", `${what}; copy it from another supernode`, error);
  }
}

export async function writeKeyState(directory: string, state: KeyState): Promise<void> {
  const { stage, keys } = state;
  const next: NextKeys = {
    stage,
    files: keys.files,
    supernodes: stage === "done" ? [] : state.supernodes,
  };
  await replaceFiles(directory, { "next.key": JSON.stringify(next) });
  if (stage !== "done") return;
  await replaceFiles(directory, keys.files);
  await removeFile(directory, "next.key");
}

/**
 * Replaces the keys in a directory with their successors, and returns the new ID. A running supernode
 * that reads them goes through the stages of a rotation. Throws IoError `incomplete`, `corrupt` or `io`.
 */
export async function rotateClusterKeys(
  env: Env,
  directory: string,
  revokes: boolean,
): Promise<string> {
  const files = await readKeyDirectory(directory);
  if (files === null) throw new IoError("incomplete", `${directory} has no cluster keys to rotate`);
  const keys = await drawSuccessor(env, parseKeyState(directory, files).keys, revokes);
  await writeKeyState(directory, { stage: "done", keys });
  return keys.id;
}
