// Builds Go, Rust and Java programs. Each toolchain fetches the dependencies that the lock file or
// project file pins.

import { copyFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { launch } from "../harness/command.ts";
import type { BuiltNeed } from "./client.ts";

export interface Compiler {
  /** Names or paths of the compiler. The first that is installed is used. */
  readonly programs: readonly string[];
  /** Builds an executable named `need.command`. Throws with the compiler's output on failure. */
  build(program: string, work: Work): Promise<void>;
}

export interface Work {
  readonly need: BuiltNeed;
  /** The folder that receives the program. */
  readonly building: string;
  /** A cache directory for later builds. */
  readonly cache: string;
  /** Called periodically with the number of packages built. */
  progress(packages: number): void;
}

/** Long enough for TiDB, the largest program, on two cores. */
const buildTimeoutMs = 3_600_000;
const progressMs = 20_000;

/**
 * For programs whose speed a benchmark depends on. Parallelism is limited to two, because the larger
 * packages need half a gigabyte each. Debug information is omitted.
 */
export const optimizedGoFlags = "-p=2 -trimpath -buildvcs=false -gcflags=all=-dwarf=false";

/**
 * All other programs use the same flags, so that they share compiled packages. They take longer to
 * compile than to run, so only the standard library is optimized. The compiler collects less garbage.
 */
export const goEnvironment = {
  GOFLAGS: `${optimizedGoFlags} '-gcflags=all=-N -l -dwarf=false' -gcflags=std=-dwarf=false`,
  GOGC: "400",
  GOMEMLIMIT: "1GiB",
};

export const compilers: Readonly<Record<BuiltNeed["language"], Compiler>> = {
  // The second path is Go's default install location.
  Go: { programs: ["go", "/usr/local/go/bin/go"], build: buildGo },
  Rust: { programs: ["cargo"], build: buildRust },
  Java: { programs: ["mvn"], build: buildJava },
};

/** `-v` prints one line for each compiled package. */
async function buildGo(go: string, { need, building, progress }: Work): Promise<void> {
  const target = need.source === undefined ? `${need.module}@${need.version}` : need.module;
  await compile(go, ["install", "-v", `-ldflags=-s -w ${need.linkerFlags ?? ""}`, target], {
    directory: need.source,
    environment: { GOBIN: building, ...(need.goFlags ? { GOFLAGS: need.goFlags } : goEnvironment) },
    packageLine: /^[\w./-]+$/,
    progress,
  });
}

/** Builds without optimization, because these programs mostly wait for servers. */
async function buildRust(cargo: string, { need, building, cache, progress }: Work): Promise<void> {
  await compile(cargo, ["build", "--locked", "--target-dir", cache], {
    directory: need.source,
    environment: { CARGO_TERM_COLOR: "never" },
    packageLine: /^ *Compiling /,
    progress,
  });
  await copyFile(join(cache, "debug", need.command), join(building, need.command));
}

/** Builds the classes, copies the libraries and writes a relocatable launcher script. */
async function buildJava(maven: string, { need, building, progress }: Work): Promise<void> {
  const libraries = join(building, "libraries");
  const goals = ["compiler:compile", "dependency:copy-dependencies"];
  const paths = [`-Doutput=${building}`, `-DoutputDirectory=${libraries}`];
  await compile(maven, ["--batch-mode", ...goals, ...paths], {
    directory: need.source,
    environment: {},
    packageLine: /Downloaded from /,
    progress,
  });
  const start = [
    "#!/bin/sh",
    'folder=$(dirname "$0")',
    // These options shorten JVM startup, which dominates a short run.
    "options='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC'",
    'exec java $options -cp "$folder/classes:$folder/libraries/*" Main "$@"',
  ];
  await writeFile(join(building, need.command), `${start.join("\n")}\n`, { mode: 0o755 });
}

interface Compilation {
  readonly directory: string | undefined;
  readonly environment: Readonly<Record<string, string>>;
  /** Matches the line that the compiler prints for each package, on stdout or stderr. */
  readonly packageLine: RegExp;
  readonly progress: (packages: number) => void;
}

async function compile(
  program: string,
  args: readonly string[],
  { directory, environment, packageLine, progress }: Compilation,
): Promise<void> {
  const options = { directory, environment, timeoutMs: buildTimeoutMs };
  const child = launch(program, args, { ...options, onInterrupt: "SIGTERM" });
  const built = () =>
    child
      .output()
      .split("\n")
      .filter((line) => packageLine.test(line));
  const timer = setInterval(() => progress(built().length), progressMs);
  await child.succeeded().finally(() => clearInterval(timer));
}
