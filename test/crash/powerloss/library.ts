// The power-loss preload library, and the environment that loads it.

import { join } from "node:path";
import { tryRunSync } from "../../harness/command.ts";
import { compiler, preloadLibrary } from "../../harness/preload.ts";
import { root } from "../../harness/root.ts";

/** The library needs Linux's `LD_PRELOAD` and a C compiler. */
export function isPowerLossSupported(): boolean {
  return process.platform === "linux" && tryRunSync(compiler(), ["--version"]).code === 0;
}

/** Returns the path of the shared object. Throws with the compiler's output if the build fails. */
export function powerLossLibrary(): string {
  return preloadLibrary(join(root, "test", "crash", "powerloss"), [
    "model.c",
    "hooks.c",
    "model.h",
  ]);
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
