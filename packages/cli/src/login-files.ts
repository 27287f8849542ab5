// Reads and writes the credential files of Docker, podman and skopeo. Docker's config.json and
// containers-auth.json(5) have the same format.

import { mkdir, realpath, rename, rm, stat, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { errorCode, errorMessage } from "@sampan/env";
import { CommandFailure } from "./failure.ts";
import { homeDirectory } from "./home.ts";
import { parseJsonObject, readSmallFile } from "./input.ts";
import type { Terminal } from "./terminal.ts";

/** Other fields belong to other programs and are written back unchanged. */
export interface LoginFile {
  readonly auths?: Readonly<Record<string, LoginEntry | undefined>>;
  readonly credHelpers?: Readonly<Record<string, string | undefined>>;
  readonly credsStore?: string;
}

export interface LoginEntry {
  /** USER:PASSWORD in base64. Absent if a credential helper holds the login. */
  readonly auth?: string;
  readonly username?: string;
  readonly password?: string;
  readonly identitytoken?: string;
}

export interface LoginPath {
  readonly path: string;
  /** `explicit` is REGISTRY_AUTH_FILE. A `legacy` file contains only the value of `auths`. */
  readonly kind: "explicit" | "podman" | "docker" | "legacy";
}

/** Returns the credential files in podman's order of precedence. */
export function loginPaths(environment: Terminal["environment"]): LoginPath[] {
  const explicit = environment["REGISTRY_AUTH_FILE"];
  // Root often has no XDG_RUNTIME_DIR; podman then uses a directory named after the user ID.
  const runtime = environment["XDG_RUNTIME_DIR"];
  const podman = runtime
    ? join(runtime, "containers")
    : join("/run/containers", `${process.getuid?.() ?? 0}`);
  // Other systems have no such directory, and on Windows any user could create it.
  const hasRuntime = Boolean(runtime) || process.platform === "linux";
  const home = homeDirectory(environment);
  const config = environment["XDG_CONFIG_HOME"] || join(home, ".config");
  const docker = environment["DOCKER_CONFIG"] || join(home, ".docker");
  return [
    ...(explicit ? [{ path: explicit, kind: "explicit" } as const] : []),
    ...(hasRuntime ? [{ path: join(podman, "auth.json"), kind: "podman" } as const] : []),
    { path: join(config, "containers", "auth.json"), kind: "podman" },
    { path: join(docker, "config.json"), kind: "docker" },
    { path: join(home, ".dockercfg"), kind: "legacy" },
  ];
}

/** Returns null if the file is missing or unreadable. Only REGISTRY_AUTH_FILE must be readable. */
export async function readLoginFile(
  terminal: Terminal,
  source: LoginPath,
): Promise<LoginFile | null> {
  const { path, kind } = source;
  try {
    return await parseLoginFile(source);
  } catch (error) {
    const why = errorMessage(error);
    if (kind === "explicit")
      throw new CommandFailure(`cannot read REGISTRY_AUTH_FILE ${path}: ${why}`, 2);
    if (errorCode(error) !== "ENOENT")
      terminal.err(`sampan: ignoring the logins in ${path}: ${why}\n`);
    return null;
  }
}

/** Returns the logins in DOCKER_AUTH_CONFIG. Like Docker, warns if the variable is invalid. */
export function readEnvironmentLogins(terminal: Terminal): LoginFile {
  try {
    return parseJsonObject(Buffer.from(terminal.environment["DOCKER_AUTH_CONFIG"] ?? ""));
  } catch (error) {
    terminal.err(`sampan: ignoring DOCKER_AUTH_CONFIG: ${errorMessage(error)}\n`);
    return {};
  }
}

/** Returns null if the file is missing. Throws if it is unreadable, so that it is not overwritten. */
export async function readForChange(source: LoginPath): Promise<LoginFile | null> {
  try {
    return await parseLoginFile(source);
  } catch (error) {
    if (errorCode(error) === "ENOENT") return null;
    throw new CommandFailure(
      `cannot update ${source.path}: ${errorMessage(error)}; fix or delete the file`,
    );
  }
}

async function parseLoginFile({ path, kind }: LoginPath): Promise<LoginFile> {
  const content = parseJsonObject(await readSmallFile(path));
  return kind === "legacy" ? ({ auths: content } as LoginFile) : content;
}

/** Writes atomically, because Docker may be reading the file. A symbolic link is preserved. */
export async function writeLoginFile({ path, kind }: LoginPath, file: LoginFile): Promise<void> {
  const content = kind === "legacy" ? file.auths : file;
  const target = await realpath(path).catch(() => path);
  const mode = await stat(target).then(
    (found) => found.mode & 0o777,
    () => 0o600,
  );
  const written = join(dirname(target), `.${basename(target)}.${process.pid}`);
  try {
    await mkdir(dirname(target), { recursive: true, mode: 0o700 });
    await writeFile(written, `${JSON.stringify(content, null, "\t")}\n`, { mode });
    await rename(written, target);
  } catch (error) {
    await rm(written, { force: true }).catch(() => undefined);
    throw new CommandFailure(`cannot save the login in ${path}: ${errorMessage(error)}`);
  }
}
