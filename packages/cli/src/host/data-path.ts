// Chooses each role's default data directory. In a clone of the repository it is inside the clone,
// so that a trial leaves no files elsewhere. An installed copy follows the XDG specification.

import { isAbsolute, join } from "node:path";
import { cloneDirectory } from "../clone.ts";
import { homeDirectory } from "../home.ts";
import type { Terminal } from "../terminal.ts";

export interface DataPath {
  readonly path: string;
  /** The parent of a user's path must exist; the parents of the XDG default are created. */
  readonly create: "directory" | "parents";
}

export function dataPath(given: string | null, environment: Terminal["environment"]): DataPath {
  return pathFor(given, environment, { inClone: "data", installed: "sampan" });
}

/** An agent has its own directory, because it may run on the same machine as a registry. */
export function agentDataPath(
  given: string | null,
  environment: Terminal["environment"],
): DataPath {
  return pathFor(given, environment, { inClone: "data-agent", installed: "sampan-agent" });
}

/** A standalone key-value store does not share the registry's directory. */
export function kvDataPath(given: string | null, environment: Terminal["environment"]): DataPath {
  return pathFor(given, environment, { inClone: "data-kv", installed: "sampan-kv" });
}

/** The directory of a local test cluster: several stores and PD members. */
export function clusterDataPath(
  given: string | null,
  environment: Terminal["environment"],
): DataPath {
  return pathFor(given, environment, {
    inClone: "data-kv-cluster",
    installed: "sampan-kv-cluster",
  });
}

/** PD has its own directory, because it may run on the same machine as a store. */
export function pdDataPath(given: string | null, environment: Terminal["environment"]): DataPath {
  return pathFor(given, environment, { inClone: "data-pd", installed: "sampan-pd" });
}

function pathFor(
  given: string | null,
  environment: Terminal["environment"],
  names: { readonly inClone: string; readonly installed: string },
): DataPath {
  if (given !== null) return { path: given, create: "directory" };
  const clone = cloneDirectory();
  if (clone !== null) {
    return { path: join(clone, names.inClone), create: "directory" };
  }
  const named = environment["XDG_DATA_HOME"] ?? "";
  // The XDG Base Directory Specification requires ignoring a relative path.
  const home = isAbsolute(named) ? named : join(homeDirectory(environment), ".local", "share");
  return { path: join(home, names.installed), create: "parents" };
}
