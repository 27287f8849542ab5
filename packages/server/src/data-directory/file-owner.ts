// Gives the files that root writes in another user's directory to that user, so that the service can
// open them after a command such as `sudo sampan store rebuild`.
//
// The process stays root, because its backup, its credentials and even its code may be readable only
// by root. A child process changes the owner once its standard input closes, so this also happens if
// this process is killed. After a power failure, the next command as root does it.
//
// The user can change the directory meanwhile. The child therefore gets it as an open descriptor, and
// runs `chown -R`, which follows no symbolic link.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { constants, type Stats } from "node:fs";
import { type FileHandle, lstat, open, readdir } from "node:fs/promises";
import { join } from "node:path";
import type { Log } from "@sampan/env";

type Owner = Pick<Stats, "uid" | "gid">;

/** Changes the owners, and resolves when that is done. It is idempotent, and only logs a failure. */
export type ReturnFiles = () => Promise<void>;

const script =
  "trap '' HUP INT TERM; read -r line; cd /proc/self/fd/3 && " +
  'exec find . -mindepth 1 -maxdepth 1 -exec chown -Rf --from=0 "$1" {} +';
const stickyBit = 0o1000;

/** Call this before the first write. It does nothing unless this process is root. */
export async function keepFileOwner(log: Log, path: string): Promise<ReturnFiles> {
  const started: ReturnFiles[] = [];
  const top = process.geteuid?.() === 0 ? await openDirectory(path) : null;
  if (top === null) return async () => undefined;
  try {
    const owner = await userOf(path, await top.stat());
    if (owner !== null) started.push(startChild(log, { path, directory: top, owner }));
    for (const entry of await readdir(path, { withFileTypes: true })) {
      // A link may lead to another disk, and root's new directory may hold the service's blobs.
      if (!entry.isSymbolicLink() && (owner !== null || entry.name !== "blobs")) continue;
      const inner = join(path, entry.name);
      const directory = await openDirectory(inner);
      if (directory === null) continue;
      try {
        const found = await directory.stat();
        if (found.uid === 0 || (owner !== null && found.uid !== owner.uid)) continue;
        started.push(startChild(log, { path: inner, directory, owner: found }));
      } finally {
        await directory.close();
      }
    }
  } finally {
    await top.close();
  }
  return async () => void (await Promise.all(started.map((returnFiles) => returnFiles())));
}

/** Returns null for anything but a directory. The caller's own access reports the cause. */
function openDirectory(path: string): Promise<FileHandle | null> {
  return open(path, constants.O_RDONLY | constants.O_DIRECTORY).catch(() => null);
}

/**
 * Returns null if the directory is root's own. A volume often belongs to another user than the service
 * that may write to it, so FORMAT comes first. In a sticky directory such as /tmp, any user can create it.
 */
async function userOf(path: string, directory: Stats): Promise<Owner | null> {
  const isShared = (directory.mode & 0o022) !== 0 && (directory.mode & stickyBit) === 0;
  const format = isShared ? await lstat(join(path, "FORMAT")).catch(() => null) : null;
  return [format, directory].find((each) => each !== null && each.uid !== 0) ?? null;
}

interface Tree {
  readonly path: string;
  readonly directory: FileHandle;
  readonly owner: Owner;
}

function startChild(log: Log, { path, directory, owner }: Tree): ReturnFiles {
  const ids = `${owner.uid}:${owner.gid}`;
  const child = spawn("/bin/sh", ["-c", script, "sampan-file-owner", ids], {
    stdio: ["pipe", "ignore", "ignore", directory.fd],
    env: { PATH: ["/usr/bin", "/bin", process.env["PATH"]].filter(Boolean).join(":") },
    // A signal to this process's group must not reach the child.
    detached: true,
  });
  const exited = once(child, "exit").catch(() => [null]);
  const ended = exited.then(([code]) => {
    if (code === 0) return;
    log.error(
      `cannot give root's files to the directory's owner; ` +
        `run chown -R ${ids} ${path}/ before that user starts Sampan`,
    );
  });
  return () => {
    child.stdin?.destroy();
    return ended;
  };
}
