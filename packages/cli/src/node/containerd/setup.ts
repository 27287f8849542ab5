// Configures the agent as containerd's mirror. On every pull, containerd reads the registry's own
// hosts directory, or `_default` if there is none. Only `_default` is written here.

import { readdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { errorCode, errorMessage } from "@sampan/env";
import { CommandFailure } from "../../failure.ts";
import type { FilePlan } from "../config-files/managed-file.ts";
import type { ContainerRuntime, SetupRequest } from "../container-runtime.ts";
import { defaultHostsFolder, readContainerdConfig } from "./config.ts";
import {
  hostsOf,
  hostTable,
  isAgent,
  isEditedBySetup,
  registriesYamlAdvice,
  replacesRegistry,
  withMirror,
} from "./hosts-toml.ts";
import { parseTable, readTomlText } from "./toml.ts";

export const containerd: ContainerRuntime = {
  programs: ["containerd"],
  async plan(request) {
    const { mirror } = request;
    const { advice, folders, generator, hostsFolder } = await readContainerdConfig(request);
    if (hostsFolder === null && generator !== null) {
      const remedy = `${generator} generates that file; ${registriesYamlAdvice(generator, mirror)}.`;
      return { files: [], notes: [...advice.slice(0, 1), remedy] };
    }
    if (hostsFolder === null) return { files: [], notes: advice };
    await refuseHiding(hostsFolder, folders.slice(1));
    return {
      files: [await planHostsFile(hostsFolder, mirror)],
      notes: [
        "containerd now pulls through the agent, and falls back to the upstream registry if " +
          "the agent",
        "fails. No restart is needed. Only ctr needs an extra flag:",
        `  ctr images pull --hosts-dir ${hostsFolder} IMAGE`,
        ...advice,
        ...(await overrideNotes(hostsFolder, mirror)),
      ],
    };
  },
  async managedFiles(request) {
    const found = await readContainerdConfig(request).catch(() => null);
    const folders = found?.folders ?? [];
    // --config may name a second containerd, and the default directory then belongs to the first.
    if (request.config !== null && folders.length > 0) return folders.map(defaultFile);
    return [...new Set([...folders, join(request.root, defaultHostsFolder)])].map(defaultFile);
  },
  checkMirror: async (request) => {
    const { advice, hostsFolder } = await readContainerdConfig(request);
    return hostsFolder === null ? (advice[0] ?? "") : await checkHostsFolder(hostsFolder, request);
  },
};

export function defaultFile(hostsFolder: string): string {
  return join(hostsFolder, "_default", "hosts.toml");
}

/** Plans the edit of `_default/hosts.toml`, keeping the certificates of that directory in use. */
export async function planHostsFile(hostsFolder: string, mirror: string): Promise<FilePlan> {
  const path = defaultFile(hostsFolder);
  const siblings = await listFolder(dirname(path), "files");
  return { path, compose: (original) => withMirror(original, mirror, { path, siblings }) };
}

/**
 * containerd stops at the first directory of `config_path` that has `_default`, so creating one
 * would hide the mirrors and certificates in the later directories.
 */
async function refuseHiding(first: string, later: readonly string[]): Promise<void> {
  const names = await listFolder(first, "folders");
  const isOurs = isEditedBySetup((await readTomlText(defaultFile(first))) ?? "");
  if (names.includes("_default") && !isOurs) return;
  const hidden: string[] = [];
  for (const folder of later) {
    const others = (await listFolder(folder, "folders")).filter((name) => !names.includes(name));
    hidden.push(...others.map((name) => join(folder, name)));
  }
  if (hidden.length === 0) return;
  throw new CommandFailure(
    `${defaultFile(first)} would hide ${hidden.join(", ")} from containerd; ` +
      `copy these directories to ${first}, then run this again`,
  );
}

/** A symbolic link counts as either kind. A missing directory is empty. */
async function listFolder(folder: string, kind: "files" | "folders"): Promise<string[]> {
  const entries = await readdir(folder, { withFileTypes: true }).catch((error: unknown) => {
    if (errorCode(error) === "ENOENT") return [];
    throw new CommandFailure(`cannot read ${folder}: ${errorMessage(error)}`);
  });
  return entries
    .filter((entry) => (kind === "files" ? !entry.isDirectory() : !entry.isFile()))
    .map(({ name }) => name)
    .sort();
}

export async function checkHostsFolder(
  hostsFolder: string,
  { mirror, registries }: SetupRequest,
): Promise<string | null> {
  const names = await listFolder(hostsFolder, "folders");
  const own = registries.flatMap((registry) => {
    const candidates = [registry.replace(/:(\d+)$/, "_$1_"), registry];
    return candidates.find((name) => names.includes(name)) ?? [];
  });
  for (const name of own.length === 0 ? ["_default"] : own) {
    const path = join(hostsFolder, name, "hosts.toml");
    const text = await readTomlText(path);
    if (text === null) return `${path} does not exist`;
    const settings = parseTable(path, text);
    if (!hostsOf(settings).some((host) => isAgent(host, mirror))) {
      return `${path} does not list http://${mirror}`;
    }
    if (isEditedBySetup(text) && replacesRegistry(settings)) {
      return `the agent bypasses the server that ${path} sets; run setup with --undo`;
    }
  }
  return null;
}

/** Describes the pulls that do not reach the agent: other mirrors, and registries' own directories. */
export async function overrideNotes(hostsFolder: string, mirror: string): Promise<string[]> {
  const notes: string[] = [];
  const defaults = await readHosts(defaultFile(hostsFolder));
  if (defaults.some((host) => !isAgent(host, mirror))) {
    notes.push("", "The existing mirrors keep their priority; the agent serves what they do not.");
  }
  const others: string[] = [];
  for (const name of await listFolder(hostsFolder, "folders")) {
    const hosts = await readHosts(join(hostsFolder, name, "hosts.toml"));
    if (name !== "_default" && !hosts.some((host) => isAgent(host, mirror))) others.push(name);
  }
  if (others.length === 0) return notes;
  return [
    ...notes,
    "",
    `These registries have their own directory in ${hostsFolder}, which overrides _default:`,
    ...others.map((name) => `  ${name}`),
    "To pull their images through the agent, add this at the end of each hosts.toml:",
    "",
    hostTable(mirror),
    'Skip a file whose "server" is not the registry itself, because the agent would bypass it.',
    'A new hosts.toml must name the certificates in its directory with "ca" and "client".',
  ];
}

/** An unreadable or invalid file has no hosts, as containerd does not use it. */
async function readHosts(path: string): Promise<string[]> {
  return await readTomlText(path)
    .then((text) => hostsOf(parseTable(path, text ?? "")))
    .catch(() => []);
}
