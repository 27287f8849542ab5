// Checks the paths that a server chooses for the files of a download.

import { isFileName } from "@sampan/env/files";

/** Returns true for a relative path with `/` separators that stays inside its directory. */
export function isSafePath(path: string): boolean {
  return path.split("/").every(isSafeName);
}

export function isSafeName(name: string): boolean {
  return isFileName(name) && !/[\\\p{Cs}]/u.test(name);
}

export function unsafeName(name: string): string {
  return `${JSON.stringify(name.slice(0, 200))} is not a safe file name`;
}

/** Returns one spelling for all paths of a file. By default, macOS and Windows ignore the case of names. */
export function foldPath(path: string, platform: NodeJS.Platform = process.platform): string {
  return platform === "darwin" || platform === "win32" ? path.normalize().toLowerCase() : path;
}
