// What makes programs of Go, Rust and Java: each with its own package client, which fetches what the
// program needs, at the versions that its lock file or project names.

import { spawn } from "node:child_process";
import { copyFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { BuiltNeed } from "./client.ts";
import { interruptions } from "./command.ts";

export interface Compiler {
  /** Names or paths, the first that is there is taken. */
  readonly programs: readonly string[];
  /** Leaves a program of the need's name in the folder. Throws with the compiler's words. */
  build(program: string, work: Work): Promise<void>;
}

export interface Work {
  readonly need: BuiltNeed;
  /** The folder that receives the program. */
  readonly building: string;
  /** A folder for what the next build can use. */
  readonly kept: string;
  /** Is told now and then how many packages were done. */
  progress(packages: number): void;
}

const buildTimeoutMs = 1_200_000;
const progressMs = 20_000;

/**
 * The same for all programs, so that they share compiled packages. Two compilers at once: helm's larger
 * packages take half a gigabyte each. Nobody reads their debugging information.
 */
export const goFlags = "-p=2 -trimpath -buildvcs=false -gcflags=all=-dwarf=false";

export const compilers: Readonly<Record<BuiltNeed["language"], Compiler>> = {
  // Where Go lies when it is in nobody's PATH.
  Go: { programs: ["go", "/usr/local/go/bin/go"], build: buildGo },
  Rust: { programs: ["cargo"], build: buildRust },
  Java: { programs: ["mvn"], build: buildJava },
};

/** `-v` names each package when it is compiled, one a line. */
async function buildGo(go: string, { need, building, progress }: Work): Promise<void> {
  const target = need.source === undefined ? `${need.module}@${need.version}` : need.module;
  await compile(go, ["install", "-v", "-ldflags=-s -w", target], {
    directory: need.source,
    environment: { GOBIN: building, GOFLAGS: goFlags },
    packageLine: /^[\w./-]+$/,
    progress,
  });
}

/** Not optimized: these programs wait for servers, and the compiler is what takes long. */
async function buildRust(cargo: string, { need, building, kept, progress }: Work): Promise<void> {
  await compile(cargo, ["build", "--locked", "--target-dir", kept], {
    directory: need.source,
    environment: { CARGO_TERM_COLOR: "never" },
    packageLine: /^ *Compiling /,
    progress,
  });
  await copyFile(join(kept, "debug", need.command), join(building, need.command));
}

/** Classes and libraries, and a program that runs them from wherever the folder is. */
async function buildJava(maven: string, { need, building, progress }: Work): Promise<void> {
  const libraries = join(building, "libraries");
  const goals = ["compiler:compile", "dependency:copy-dependencies"];
  const places = [`-Doutput=${building}`, `-DoutputDirectory=${libraries}`];
  await compile(maven, ["--batch-mode", ...goals, ...places], {
    directory: need.source,
    environment: {},
    packageLine: /Downloaded from /,
    progress,
  });
  const start = [
    "#!/bin/sh",
    'folder=$(dirname "$0")',
    // Most of a short run is the start, which these make shorter.
    "options='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC'",
    'exec java $options -cp "$folder/classes:$folder/libraries/*" Main "$@"',
  ];
  await writeFile(join(building, need.command), `${start.join("\n")}\n`, { mode: 0o755 });
}

interface Compilation {
  readonly directory: string | undefined;
  readonly environment: Readonly<Record<string, string>>;
  /** What the compiler says of each package, on either output. */
  readonly packageLine: RegExp;
  readonly progress: (packages: number) => void;
}

async function compile(
  program: string,
  words: readonly string[],
  { directory, environment, packageLine, progress }: Compilation,
): Promise<void> {
  const child = spawn(program, words, {
    cwd: directory,
    env: { ...process.env, ...environment },
    stdio: ["ignore", "pipe", "pipe"],
    timeout: buildTimeoutMs,
  });
  let said = "";
  let packages = 0;
  for (const output of [child.stdout, child.stderr]) {
    output.setEncoding("utf8").on("data", (text: string) => {
      packages += text.split("\n").filter((line) => packageLine.test(line)).length;
      said = `${said}${text}`.slice(-2_000);
    });
  }
  const timer = setInterval(() => progress(packages), progressMs);
  const interrupt = () => void child.kill("SIGTERM");
  for (const signal of interruptions) process.on(signal, interrupt);
  const code = await new Promise<number | null>((resolve, reject) =>
    child.on("error", reject).on("close", resolve),
  ).finally(() => {
    clearInterval(timer);
    for (const signal of interruptions) process.off(signal, interrupt);
  });
  if (code !== 0) throw new Error(`${program} ${words[0]} exited with ${code}: ${said.trim()}`);
}
