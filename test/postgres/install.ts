// Provides PostgreSQL and PgBouncer from Debian or Ubuntu packages. The packages are unpacked into a
// cache, not installed, so that no service starts and no system account or cluster is created.

import { existsSync } from "node:fs";
import { chmod, mkdir, mkdtemp, readdir, rename, rm } from "node:fs/promises";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { findPostgres } from "@sampan/kv/postgres/testing";
import { isInstalled, run } from "../harness/command.ts";

const installTimeoutMs = 600_000;

/** Returns null if `startPostgres` now works here and in child processes, or else the reason. */
export async function ensurePostgres(): Promise<string | null> {
  if (findPostgres() !== null) return null;
  if (!isInstalled("apt-get")) return "neither PostgreSQL nor apt-get is installed";
  const versions = join(await unpack("postgresql"), "usr/lib/postgresql");
  for (const version of await readdir(versions)) prepend("PATH", join(versions, version, "bin"));
  return null;
}

/** Returns null if `pgbouncer` is now on the PATH, or else the reason. */
export async function ensurePgBouncer(): Promise<string | null> {
  if (isInstalled("pgbouncer")) return null;
  if (!isInstalled("apt-get")) return "neither PgBouncer nor apt-get is installed";
  prepend("PATH", join(await unpack("pgbouncer"), "usr/sbin"));
  return null;
}

/** Unpacks the package and the dependencies that the machine lacks. Returns their root. */
async function unpack(name: string): Promise<string> {
  // Root runs the servers as `nobody`, which cannot read root's home directory.
  const isRoot = process.getuid?.() === 0;
  const cache = isRoot ? "/var/cache" : process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache");
  const root = join(cache, "sampan", name);
  if (!existsSync(root)) {
    console.log(`unpacking ${name} into ${root}`);
    await mkdir(dirname(root), { recursive: true });
    const draft = await mkdtemp(`${root}-`);
    try {
      await chmod(draft, 0o755);
      await download(name, draft, isRoot);
      for (const file of await readdir(draft)) {
        if (file.endsWith(".deb"))
          await run("dpkg", ["-x", join(draft, file), join(draft, "root")]);
      }
      await rename(join(draft, "root"), root).catch((error: unknown) => {
        // Another suite may have finished first.
        if (!existsSync(root)) throw error;
      });
    } finally {
      await rm(draft, { recursive: true, force: true });
    }
  }
  const libraries = join(root, "usr/lib");
  for (const folder of existsSync(libraries) ? await readdir(libraries) : []) {
    if (folder.includes("-linux-")) prepend("LD_LIBRARY_PATH", join(libraries, folder));
  }
  return root;
}

async function download(name: string, folder: string, mayUpdate: boolean): Promise<void> {
  await mkdir(join(folder, "partial"));
  const apt = (...args: string[]) => run("apt-get", args, { timeoutMs: installTimeoutMs });
  const only = ["--download-only", "--no-install-recommends", "--yes"];
  // The system's packages do not change, so there is no need to wait for another apt-get.
  const options = ["-o", `Dir::Cache::archives=${folder}`, "-o", "Debug::NoLocking=1"];
  try {
    await apt("install", ...only, ...options, name);
  } catch (error) {
    if (!mayUpdate) throw error;
    await apt("update");
    await apt("install", ...only, ...options, name);
  }
}

function prepend(variable: string, folder: string): void {
  process.env[variable] = [folder, process.env[variable]].filter(Boolean).join(":");
}
