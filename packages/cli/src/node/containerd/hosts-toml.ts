// Adds the agent to a containerd hosts.toml, which Docker also reads with the containerd image
// store. The agent fetches from the registry in the image's name, so it may only stand in for that
// registry: it goes after the existing mirrors, and never into a file that replaces the registry.

import { isDeepStrictEqual } from "node:util";
import { CommandFailure } from "../../failure.ts";
import { generatorOf, isEmpty, parseTable, type Table, tableAt } from "./toml.ts";

const marker = '# Added by "sampan agent setup"';
/** The marker that version 0.1.0 wrote. */
const oldMarker = '# By "sampan agent setup"';
const opening = `${marker}: pull through this node's agent, and fall back to the
# upstream registry. To remove it, run "sampan agent setup ENGINE --undo".
`;

/** The file that is being edited. */
export interface HostsFile {
  readonly path: string;
  /** The names of the files in the same directory. */
  readonly siblings: readonly string[];
}

/** `mirror` is `host:port`. */
export function hostTable(mirror: string): string {
  return `[host."http://${mirror}"]
  capabilities = ["pull", "resolve"]
  dial_timeout = "1s"
`;
}

/**
 * Returns `original` with the agent as its last host, or throws if that would change what can be
 * pulled. Both texts have one character for each byte, as in managed-file.ts.
 */
export function withMirror(
  original: string | null,
  mirror: string,
  { path, siblings }: HostsFile = { path: "hosts.toml", siblings: [] },
): string {
  const ours = `${opening}${hostTable(mirror)}`;
  const certificates = certificateSettings(siblings);
  if (original === null || original === "") {
    const text = `${certificates}${ours}`;
    parseTable(path, text);
    return Buffer.from(text).toString("latin1");
  }

  const parseBytes = (bytes: string): Table => {
    return parseTable(path, Buffer.from(bytes, "latin1").toString());
  };
  const before = parseBytes(original);
  if (hostsOf(before).some((host) => isAgent(host, mirror))) return original;
  const refuse = (reason: string): never => {
    throw new CommandFailure(`cannot add the agent to ${path}: ${reason}`);
  };
  const generator = generatorOf(original);
  if (generator !== null) {
    refuse(`${generator} rewrites it at each start; ${registriesYamlAdvice(generator, mirror)}`);
  }
  if (replacesRegistry(before)) {
    refuse(
      'its "server" setting replaces the upstream registries, and the agent would bypass that ' +
        "server; if an earlier setup added the agent, remove it with --undo",
    );
  }
  if (before["host"] === undefined && (!isEmpty(before) || certificates !== "")) {
    refuse(
      "it has no [host] table, so older versions of containerd ignore it and adding one could " +
        "change their TLS settings; add a line with [host] if the file is correct, or delete it",
    );
  }

  const text = `${original}${original.endsWith("\n") ? "" : "\n"}\n${ours}`;
  const host = { ...tableAt(before, "host"), ...tableAt(parseBytes(ours), "host") };
  try {
    const after = parseBytes(text);
    if (isDeepStrictEqual({ ...after, host: { ...tableAt(after, "host") } }, { ...before, host })) {
      return text;
    }
  } catch (error) {
    if (!(error instanceof CommandFailure)) throw error;
  }
  return refuse('its "host" setting cannot be extended; write each host as a [host."URL"] table');
}

export function registriesYamlAdvice(generator: string, mirror: string): string {
  return (
    `if this node may pull from any registry, add http://${mirror} as the last endpoint of the ` +
    `mirror "*" in /etc/rancher/${generator}/registries.yaml, then restart ${generator}`
  );
}

/**
 * containerd reads the certificate files of a directory only while it has no hosts.toml, so a new
 * hosts.toml must name them. A `.cert` file without a `.key` file contains its own key.
 */
function certificateSettings(siblings: readonly string[]): string {
  const names = [...siblings].sort();
  const ca = names.filter((name) => name.endsWith(".crt"));
  const client = names
    .filter((name) => name.endsWith(".cert"))
    .map((name) => {
      const key = name.replace(/cert$/, "key");
      return [name, names.includes(key) ? key : name];
    });
  const lines = Object.entries({ ca, client })
    .filter(([, files]) => files.length > 0)
    .map(([key, files]) => `${key} = ${JSON.stringify(files)}\n`);
  if (lines.length === 0) return "";
  return `# After adding or removing a certificate here, run "sampan agent setup" again.
${lines.join("")}
`;
}

/** Returns the mirrors in the order in which containerd tries them. */
export function hostsOf(settings: Table): string[] {
  return Object.keys(tableAt(settings, "host"));
}

export function isAgent(host: string, mirror: string): boolean {
  return host.replace(/(\/v2)?\/?$/, "") === `http://${mirror}`;
}

export function replacesRegistry({ server = "" }: Table): boolean {
  return server !== "";
}

export function isEditedBySetup(text: string): boolean {
  return text.includes(marker) || text.includes(oldMarker);
}
