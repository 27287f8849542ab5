// Configures the agent as the mirror of podman, buildah, skopeo and CRI-O with a registries.conf
// drop-in. A table in the drop-in hides every other table that matches the registry, including
// wildcards, so a registry is skipped if any other table applies to it.

import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import { CommandFailure } from "../../failure.ts";
import { homeDirectory } from "../../home.ts";
import { type FilePlan, readWritten } from "../config-files/managed-file.ts";
import type { ContainerRuntime, SetupRequest } from "../container-runtime.ts";
import { findUsedPorts } from "./other-ports.ts";
import {
  covers,
  dropInsOf,
  findTable,
  parseTables,
  type RegistryTable,
  readTables,
} from "./registries-conf.ts";
import { requiresSignatures } from "./signature-policy.ts";
import { planPartialPulls, type StorageRequest, storageFile } from "./storage.ts";

const fileName = "50-sampan.conf";

export const podman: ContainerRuntime = {
  programs: ["podman", "buildah", "skopeo", "crio"],
  async plan(request) {
    const path = dropIn(request);
    // Adding a registry must not remove those of earlier runs.
    const written = await readTables([path]);
    const earlier = written.filter(({ mirrors }) => mirrors.length > 0).map(({ prefix }) => prefix);
    const configs = await affectedConfigs(request);
    const others = await Promise.all(configs.map(readOtherTables));
    const allowed: string[] = [];
    const problems: string[] = [];
    for (const registry of new Set([...earlier, ...request.registries])) {
      const reason = await reasonToSkip(request, others, registry);
      if (reason === null) allowed.push(registry);
      else problems.push(`Skipped ${registry}: ${reason}`);
    }
    const withoutTable = (await findUsedPorts(request, withoutOwn(configs.flat()))).filter(
      (name) => !allowed.includes(name) && others.every((tables) => !findTable(tables, name)),
    );
    const free: string[] = [];
    for (const registry of allowed) {
      const broken = withoutTable.filter((name) => covers(registry, name));
      // A host that is already mirrored may be reachable only through the agent.
      const isKept = broken.length === 0 || earlier.includes(registry);
      if (isKept) free.push(registry);
      if (broken.length > 0) {
        problems.push(`${isKept ? "Kept" : "Skipped"} ${registry}: ${describePorts(broken)}`);
      }
    }
    // An earlier drop-in is rewritten even if nothing remains, because it may hide a block.
    const isUnused = free.length === 0 && earlier.length === 0;
    const files: FilePlan[] = isUnused
      ? []
      : [{ path, compose: () => registriesConf(free, request.mirror) }];
    const notes = isUnused
      ? problems
      : [...usageNotes(request, free), ...problems.flatMap((note) => ["", note])];
    if (request.partialPulls !== true) return { files, notes };
    const storage = await planPartialPulls(storageRequest(request));
    if (!isInScope(request, storage.path)) {
      throw new CommandFailure(`root's podman reads ${storage.path}; run this without --user`);
    }
    return { files: [...files, storage], notes: [...notes, "", ...partialPullNotes] };
  },
  async managedFiles(request) {
    const storage = storageFile(storageRequest(request));
    const isWritten = (await readWritten(storage).catch(() => null)) !== null;
    return [dropIn(request), ...(isWritten && isInScope(request, storage) ? [storage] : [])];
  },
  async checkMirror(request) {
    const files = await loadedFiles(request);
    const tables = await readTables(files);
    const others = await readOtherTables(files);
    for (const table of tables.filter(({ file }) => basename(file) === fileName)) {
      const hidden = findTable(others, table.prefix);
      if (hidden !== undefined) {
        return `${table.file} overrides the table for ${hidden.prefix} in ${hidden.file}`;
      }
    }
    for (const name of await findUsedPorts(request, withoutOwn(files))) {
      const table = findTable(tables, name);
      if (table !== undefined && table.prefix !== name && basename(table.file) === fileName) {
        return (
          `the table for ${table.prefix} in ${table.file} makes pulls from ${name} fail; ` +
          `run setup with --registry ${name}`
        );
      }
    }
    const usesAgent = (registry: string): boolean =>
      findTable(tables, registry)?.mirrors.includes(mirrorOf(registry, request.mirror)) === true;
    const missing = request.registries.find((registry) => !usesAgent(registry));
    if (missing === undefined && tables.some(({ prefix }) => usesAgent(prefix))) return null;
    const wanted = missing === undefined ? request.mirror : mirrorOf(missing, request.mirror);
    const hint = files[0] === userFile(request) ? `; ${ownFileNote(request)}` : "";
    return `neither ${files[0]} nor its drop-ins use the mirror ${wanted}${hint}`;
  },
};

/**
 * An image path cannot contain a colon, so the agent accepts an underscore before the port. A host without
 * a dot gets a dot instead, or the agent would take it for a namespace of its default registry.
 */
export function mirrorOf(registry: string, mirror: string): string {
  const isNamespaceLike = /^(?!localhost:)[^.:[]+:\d+$/.test(registry);
  return `${mirror}/${registry.replace(":", isNamespaceLike ? "." : "_")}`;
}

function mirrorTable(registry: string, mirror: string): string {
  return `[[registry.mirror]]
location = "${mirrorOf(registry, mirror)}"
insecure = true
`;
}

export function registriesConf(registries: readonly string[], mirror: string): string {
  const tables = registries.map((registry) => {
    return `[[registry]]\nlocation = "${registry}"\n\n${mirrorTable(registry, mirror)}`;
  });
  const text = [
    '# Added by "sampan agent setup podman": pull these registries through the agent on ' +
      "this node.",
    '# To remove it, run "sampan agent setup podman --undo".\n',
    ...tables,
  ].join("\n");
  // An invalid drop-in would make every pull fail.
  parseTables(fileName, text);
  return text;
}

function isForUser({ user }: SetupRequest): boolean {
  return user || process.getuid?.() !== 0;
}

export function storageRequest({ environment, root }: SetupRequest): StorageRequest {
  return { environment, root, isRootless: process.getuid?.() !== 0 };
}

const partialPullNotes = [
  "From its next pull, podman 5 fetches only the missing files of zstd:chunked images. Running",
  "containers are not affected. A running podman service or CRI-O needs a restart.",
];

function systemFolder({ root }: SetupRequest): string {
  return join(root, "etc/containers");
}

/** With --user, root leaves the system's files alone. */
function isInScope(request: SetupRequest, path: string): boolean {
  return !request.user || !path.startsWith(systemFolder(request));
}

function userFolder({ environment }: SetupRequest): string {
  return join(homeDirectory(environment), ".config", "containers");
}

function dropIn(request: SetupRequest): string {
  const folder = isForUser(request) ? userFolder(request) : systemFolder(request);
  return join(folder, "registries.conf.d", fileName);
}

function userFile(request: SetupRequest): string {
  return join(userFolder(request), "registries.conf");
}

/** Returns the files that the current user's tools load, in order. */
async function loadedFiles(request: SetupRequest): Promise<string[]> {
  const { config, environment } = request;
  const named =
    config || environment["CONTAINERS_REGISTRIES_CONF"] || environment["REGISTRIES_CONFIG_PATH"];
  if (!named) return await defaultFiles(request);
  if (!existsSync(named)) throw new CommandFailure(`cannot use ${named}: it does not exist`);
  return [
    named,
    ...(await dropInsOf(systemFolder(request))),
    ...(await dropInsOf(userFolder(request))),
  ];
}

/** A user's own registries.conf replaces both the system's file and the system's drop-ins. */
async function defaultFiles(request: SetupRequest): Promise<string[]> {
  const base = existsSync(userFile(request)) ? [userFile(request)] : await systemFiles(request);
  return [...base, ...(await dropInsOf(userFolder(request)))];
}

async function systemFiles(request: SetupRequest): Promise<string[]> {
  return [
    join(systemFolder(request), "registries.conf"),
    ...(await dropInsOf(systemFolder(request))),
  ];
}

/** Returns each known list of files that the drop-in may be loaded with. */
async function affectedConfigs(request: SetupRequest): Promise<string[][]> {
  const own = [await loadedFiles(request), await defaultFiles(request)];
  return isForUser(request) ? own : [...own, await systemFiles(request)];
}

async function readOtherTables(files: readonly string[]): Promise<RegistryTable[]> {
  return await readTables(withoutOwn(files));
}

function withoutOwn(files: readonly string[]): string[] {
  return files.filter((file) => basename(file) !== fileName);
}

/** Returns null if a table for the registry changes nothing but the route of its pulls. */
async function reasonToSkip(
  request: SetupRequest,
  configs: readonly (readonly RegistryTable[])[],
  registry: string,
): Promise<string | null> {
  const tables = configs.flatMap((config) => findTable(config, registry) ?? []);
  const blocking = tables.find(({ blocked }) => blocked);
  if (blocking !== undefined) return `${blocking.file} blocks ${blocking.prefix}.`;
  for (const policy of policyFiles(request)) {
    if (await requiresSignatures(policy, registry)) {
      return `${policy} requires signatures, which the tools would look up under the mirror's name.`;
    }
  }
  return tables[0] === undefined ? null : describeTable(tables[0], registry, request.mirror);
}

/** A user's own policy replaces the system's. */
function policyFiles(request: SetupRequest): string[] {
  const own = join(userFolder(request), "policy.json");
  const system = join(systemFolder(request), "policy.json");
  return isForUser(request) && existsSync(own) ? [own] : [own, system];
}

/** Explains a table that applies to the registry, with the lines to add if that is safe. */
function describeTable(table: RegistryTable, registry: string, mirror: string): string {
  const { file, prefix, location, mirrors } = table;
  if (mirrors.includes(mirrorOf(registry, mirror))) return `${file} already lists the agent.`;
  if (location !== prefix || mirrors.length > 0) {
    const targets = mirrors.length > 0 ? mirrors.join(", ") : location;
    return `${file} sends pulls of ${prefix} to ${targets}, which the agent would bypass.`;
  }
  if (table.version === 1) {
    return (
      `${file} lists ${prefix} in the version 1 format, which does not support mirrors; ` +
      "convert it to version 2 first (man containers-registries.conf)."
    );
  }
  const lines = mirrorTable(registry, mirror);
  if (prefix === registry) {
    return `${file} already has a table for ${registry}; add this below it:\n\n${indent(lines)}`;
  }
  const own = `[[registry]]\nlocation = "${registry}"\ninsecure = ${table.insecure}\n\n${lines}`;
  return `${file} has a table for ${prefix}; add this at the end of the file:\n\n${indent(own)}`;
}

function describePorts(names: readonly string[]): string {
  const flags = names.map((name) => `--registry ${name}`).join(" ");
  const tables = names.map((name) => `[[registry]]\nlocation = "${name}"\n`).join("\n");
  return (
    `a mirror for this host makes pulls from ${names.join(", ")} fail.\n` +
    `Run setup again and add ${flags}.\n` +
    `Or, to pull from there without the agent, first add this to registries.conf:\n\n${indent(tables)}`
  );
}

function indent(text: string): string {
  return text.trimEnd().replace(/^(?=.)/gm, "  ");
}

function usageNotes(request: SetupRequest, registries: readonly string[]): string[] {
  const [first] = registries;
  if (first === undefined) return ["No registry uses the agent. For CRI-O: systemctl reload crio."];
  const isIgnored = !isForUser(request) && existsSync(userFile(request));
  return [
    `With this, podman, buildah and skopeo use the agent for ${registries.join(", ")}.`,
    "For CRI-O, run: systemctl reload crio. Add more registries with --registry.",
    "These tools do not send a registry's login to a mirror, so private images still come from the",
    "upstream registry unless you also log in to the agent:",
    `  podman login --tls-verify=false ${mirrorOf(first, request.mirror)}`,
    ...portWarning(registries),
    ...(isIgnored ? ["", `This does not apply to root: ${ownFileNote(request)}.`] : []),
  ];
}

/** Setup cannot know the ports that come into use later (other-ports.ts). Docker Hub has only one. */
function portWarning(registries: readonly string[]): string[] {
  const hosts = registries.filter((name) => name !== "docker.io" && !/:\d+$/.test(name));
  if (hosts.length === 0) return [];
  return [
    "",
    `Warning: these tools also apply the mirror to every other port of ${hosts.join(", ")}.`,
    'A pull from such a port fails with "rewriting reference: invalid reference format" until you',
    `run setup again with --registry ${hosts[0]}:PORT.`,
  ];
}

function ownFileNote(request: SetupRequest): string {
  return `${userFile(request)} replaces ${systemFolder(request)}, so run setup with --user`;
}
