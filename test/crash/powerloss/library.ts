// Compiles the power-loss preload library on first use and caches it by the hash of its sources.

import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, renameSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runSync, tryRunSync } from "../../harness/command.ts";
import { root } from "../../harness/root.ts";

const sources = ["model.c", "hooks.c"];
const inputs = [...sources, "model.h"];

/** The library needs Linux's `LD_PRELOAD` and a C compiler. */
export function isPowerLossSupported(): boolean {
  return process.platform === "linux" && tryRunSync(compiler(), ["--version"]).code === 0;
}

/** Returns the path of the shared object. Throws with the compiler's output if the build fails. */
export function powerLossLibrary(): string {
  const directory = join(root, "test", "crash", "powerloss");
  const hash = createHash("sha256");
  for (const name of inputs) hash.update(readFileSync(join(directory, name)));
  const cache = join(tmpdir(), "sampan-powerloss");
  const library = join(cache, `${hash.digest("hex").slice(0, 16)}.so`);
  if (existsSync(library)) return library;
  mkdirSync(cache, { recursive: true });
  const unfinished = `${library}.${process.pid}`;
  const flags = ["-shared", "-fPIC", "-O2", "-std=gnu11", "-Wall", "-Wextra", "-Werror"];
  const args = [...flags, "-o", unfinished, ...sources, "-ldl"];
  runSync(compiler(), args, { directory });
  renameSync(unfinished, library);
  return library;
}

export interface PowerLossPaths {
  /** The data directory that loses power. It must exist. */
  readonly root: string;
  /** The directory for the journal. It holds hard links, so it must be on the same filesystem. */
  readonly shadow: string;
}

/**
 * Returns the environment that preloads the library. `ignored` has the patterns of fsyncs to
 * disable.
 */
export function powerLossEnvironment(
  paths: PowerLossPaths,
  ignored: readonly string[] = [],
): Record<string, string> {
  return {
    LD_PRELOAD: powerLossLibrary(),
    POWERLOSS_ROOT: paths.root,
    POWERLOSS_SHADOW: paths.shadow,
    POWERLOSS_IGNORE: ignored.join(":"),
    // The library cannot intercept io_uring.
    UV_USE_IO_URING: "0",
  };
}

function compiler(): string {
  return process.env["CC"] ?? "cc";
}
