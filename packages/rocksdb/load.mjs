// Loads the addon, and compiles it on first use if no install script did.
//
// The addon is in this package's build/ directory or, if the user cannot write there, in the user's
// cache. Loading an addon that is already built needs no compiler.

import {
  accessSync,
  constants,
  existsSync,
  mkdirSync,
  rmSync,
  statSync,
  utimesSync,
} from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { addonFileName, buildAddon, buildDirectoryDefault, sourceDigest } from "./build.mjs";
import { whyLinuxIsNeeded } from "./linux-only.mjs";
import { requireToolchain, userCache } from "./toolchain.mjs";

const require = createRequire(import.meta.url);
const progressIntervalMs = 3_000;
/** The builder touches its lock with each progress line. A lock this old belongs to a dead process. */
const lockStaleMs = 15_000;
const lockPollMs = 200;
const pollsPerReport = progressIntervalMs / lockPollMs;

/**
 * @returns {Promise<object>} the addon's exports.
 * @throws {Error} with the remedy if the addon cannot be built.
 */
export async function loadAddon() {
  const named = process.env.SAMPAN_ROCKSDB_ADDON;
  if (named !== undefined) return require(named);
  const refusal = whyLinuxIsNeeded("Sampan's RocksDB addon");
  if (refusal !== null) throw new Error(refusal);
  const existing = tryLoad(buildDirectoryDefault) ?? tryLoad(cacheDirectory());
  if (existing !== null) return existing;
  try {
    requireToolchain();
    return await buildAndLoad(writableDirectory());
  } catch (error) {
    throw new Error(`cannot build the RocksDB addon: ${error.message}`, { cause: error });
  }
}

/** Returns null if there is no addon, or it does not load, as after an upgrade of librocksdb. */
function tryLoad(directory) {
  if (directory === null) return null;
  const path = join(directory, addonFileName);
  if (!existsSync(path)) return null;
  try {
    return require(path);
  } catch (error) {
    if (error.code === "ERR_DLOPEN_FAILED") return null;
    throw error;
  }
}

/**
 * The name depends on the sources, so an upgrade never loads an older version's addon. Returns null
 * if the user has no home directory.
 */
function cacheDirectory() {
  const cache = userCache();
  return cache && join(cache, `rocksdb-${process.arch}-${sourceDigest().slice(0, 16)}`);
}

function writableDirectory() {
  const failures = [];
  for (const directory of [buildDirectoryDefault, cacheDirectory()]) {
    if (directory === null) continue;
    try {
      mkdirSync(directory, { recursive: true });
      accessSync(directory, constants.W_OK);
      return directory;
    } catch (error) {
      failures.push(`${directory} (${error.code})`);
    }
  }
  const remedy = "set XDG_CACHE_HOME to a directory that this user can write to";
  throw new Error(`cannot write to ${failures.join(" or ")}; ${remedy}`);
}

async function buildAndLoad(directory) {
  const lock = join(directory, "lock");
  await acquire(lock);
  const started = Date.now();
  const elapsed = () => `${Math.round((Date.now() - started) / 1000)} s`;
  const progress = setInterval(() => {
    report(`still building the RocksDB addon (${elapsed()})`);
    touch(lock);
  }, progressIntervalMs);
  try {
    const builtMeanwhile = tryLoad(directory);
    if (builtMeanwhile !== null) return builtMeanwhile;
    report(`building the RocksDB addon in ${directory} (first use only)`);
    const { path } = await buildAddon({ directory, force: true });
    report(`built the RocksDB addon in ${elapsed()}`);
    return require(path);
  } finally {
    clearInterval(progress);
    rmSync(lock, { recursive: true, force: true });
  }
}

/**
 * The lock only saves work. Two processes may both take over a stale one, which is harmless because
 * each build replaces the addon with an atomic rename.
 */
async function acquire(lock) {
  for (let attempt = 0; ; attempt++) {
    try {
      return mkdirSync(lock);
    } catch (error) {
      if (error.code !== "EEXIST") throw error;
    }
    const touchedMs = statSync(lock, { throwIfNoEntry: false })?.mtimeMs;
    if (touchedMs === undefined) continue;
    if (Math.abs(Date.now() - touchedMs) > lockStaleMs) return touch(lock);
    if (attempt % pollsPerReport === 0)
      report("waiting for another process to build the RocksDB addon");
    await sleep(lockPollMs);
  }
}

function touch(lock) {
  try {
    utimesSync(lock, new Date(), new Date());
  } catch {
    // A process that took the lock over has removed it, or the lock belongs to another user.
  }
}

function report(text) {
  process.stderr.write(`sampan: ${text}\n`);
}
