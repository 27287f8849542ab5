// The import rules between packages and folders. boundaries.test.ts checks every import against them
// and generates docs/development/import-rules.md.

export interface Area {
  /** A folder or file, relative to the root. A file belongs to the longest match. */
  readonly path: string;
  /** The other areas that it may import. */
  readonly values: readonly string[];
  /** The areas that it may import only types from. */
  readonly types?: readonly string[];
  /** The reason, which is shown when an import breaks the rule. */
  readonly why: string;
}

const pureNote = "core is pure: pass data in, or move the effect to the caller";

/** A folder of the p2p package. The lists name other folders or single files in that package. */
function p2pFolder(folder: string, rules: Omit<Area, "path">): Area {
  const inPackage = (path: string) => `packages/p2p/src/${path}`;
  return {
    path: inPackage(folder),
    values: ["packages/oci", "packages/delta", "packages/env", ...rules.values.map(inPackage)],
    types: (rules.types ?? []).map(inPackage),
    why: rules.why,
  };
}

/** What agents and supernodes are both built from. */
const p2pParts = [
  "blocks",
  "core",
  "wire",
  "identity",
  "hashing",
  "pieces",
  "source",
  "files",
  "exchange",
  "preheat",
];

const p2pFolders: readonly Area[] = [
  p2pFolder("wire", {
    values: ["identity/certificate.ts", "identity/validity.ts", "source/registry-location.ts"],
    types: ["core", "identity"],
    why: "a link carries messages without acting on them",
  }),
  p2pFolder("identity", { values: ["wire"], why: "keys and tickets do not depend on any swarm" }),
  p2pFolder("hashing", {
    values: ["pieces/piece-checksum.ts", "transfer/addon.ts"],
    why: "it hashes buffers and files for any caller",
  }),
  p2pFolder("pieces", {
    values: ["core", "hashing", "wire/file-id.ts"],
    why: "the cache does not know where pieces come from",
  }),
  p2pFolder("source", {
    values: ["core/runs.ts", "wire/messages.ts"],
    types: ["core", "pieces", "files/file-source.ts"],
    why: "a registry is read in the same way with or without a swarm",
  }),
  p2pFolder("files", {
    values: ["source"],
    types: ["wire"],
    why: "a file source must work without a swarm",
  }),
  p2pFolder("transfer", {
    values: ["wire", "hashing"],
    types: ["core", "pieces"],
    why: "it moves the bytes of pieces, and the exchange makes the decisions",
  }),
  p2pFolder("exchange", {
    values: ["core", "wire", "identity", "hashing", "transfer", "pieces/piece-store.ts"],
    types: ["pieces"],
    why: "its owner decides on authorization and reads the source",
  }),
  p2pFolder("preheat", {
    values: [
      "agent/signals.ts",
      "source/refusals.ts",
      "wire/messages.ts",
      "wire/start-messages.ts",
    ],
    types: ["files", "source", "wire"],
    why: "agents and supernodes run the same preheat tasks",
  }),
  p2pFolder("blocks", {
    values: ["source/refusals.ts"],
    types: ["pieces", "source"],
    why: "agents and supernodes apply blocks in the same way",
  }),
  p2pFolder("runtime-store", {
    values: ["hashing", "pieces", "wire"],
    types: ["core"],
    why: "the agent decides who may read the runtime's layers",
  }),
  p2pFolder("agent", {
    values: [...p2pParts, "runtime-store"],
    why: "an agent reaches a supernode only over a link",
  }),
  p2pFolder("supernode", {
    values: [...p2pParts, "agent/signals.ts"],
    why: "a supernode reaches an agent only over a link",
  }),
  p2pFolder("dfget", {
    values: ["files", "wire/inline-files.ts"],
    types: ["source"],
    why: "the downloader must work with any file source",
  }),
  p2pFolder("proxy", {
    values: ["files", "identity/certificate-writer.ts", "source/forbidden-addresses.ts"],
    types: ["source"],
    why: "the proxy must work with any file source",
  }),
];

export const areas: readonly Area[] = [
  { path: "packages/env", values: [], why: "every other package builds on env" },
  { path: "packages/delta", values: ["packages/env"], why: "it takes bytes and returns bytes" },
  { path: "packages/oci/src/model", values: [], why: "the image model is pure and self-contained" },
  {
    path: "packages/oci/src/testing",
    values: ["packages/oci/src/model"],
    why: "it only builds test images",
  },
  {
    path: "packages/oci/src/layers",
    values: ["packages/oci/src/model", "packages/env"],
    why: "the scanner, the registry and the CLI read layers from any stream",
  },
  {
    path: "packages/oci/src/remote",
    values: ["packages/oci/src/model", "packages/delta", "packages/env"],
    why: "the client must work with any registry",
  },
  {
    path: "packages/oci/src/objects",
    values: ["packages/env"],
    why: "S3 and Azure share it, and neither may load the other's SDK",
  },
  {
    path: "packages/oci/src/s3",
    values: ["packages/oci/src/objects", "packages/oci/src/remote", "packages/env"],
    why: "the blob store and backups share this client",
  },
  {
    path: "packages/oci/src/azure",
    values: ["packages/oci/src/objects", "packages/oci/src/remote", "packages/env"],
    why: "the blob store and backups share this client",
  },
  {
    path: "packages/scanner",
    values: ["packages/oci", "packages/env"],
    why: "the scanner must work on images from any registry",
  },
  {
    path: "packages/trust",
    values: ["packages/oci", "packages/env"],
    why: "signatures must be verifiable in any registry",
  },
  {
    path: "packages/backup",
    values: ["packages/oci", "packages/env"],
    why: "the backup format must not depend on the kind of store",
  },
  {
    path: "packages/state",
    values: [
      "packages/oci",
      "packages/env",
      "packages/registry/src/base/schema",
      "packages/registry/src/api.ts",
      "packages/registry/src/checks.ts",
    ],
    why: "it uses only the public API, of Sampan or of Harbor",
  },
  {
    path: "packages/state/src/harbor/accounts/database.ts",
    values: ["packages/state", "packages/env", "packages/kv/src/postgres"],
    why: "it connects to Harbor's PostgreSQL as the metadata store connects to its own",
  },
  {
    path: "packages/p2p/src/core",
    values: ["packages/oci/src/model", "packages/env/src/backoff.ts", "packages/env/src/errors.ts"],
    why: pureNote,
  },
  ...p2pFolders,
  {
    path: "packages/p2p",
    values: ["packages/oci", "packages/delta", "packages/env"],
    why: "the swarm must work in front of any registry",
  },
  {
    path: "packages/raft",
    values: ["packages/env"],
    why: "consensus does no disk or network IO",
  },
  {
    path: "packages/coprocessor",
    values: ["packages/env"],
    why: "SQL is evaluated over any iterator of key-value pairs",
  },
  { path: "packages/rocksdb", values: [], why: "the addon can be published alone" },
  { path: "packages/kv/src/core", values: [], types: ["packages/env"], why: pureNote },
  {
    path: "packages/kv/src/engine",
    values: ["packages/env"],
    why: "an engine is below transactions",
  },
  ...["rocksdb.ts", "tables/disk-tables.ts", "tables/disk-writes.ts"].map((file) => ({
    path: `packages/kv/src/engine/${file}`,
    values: ["packages/kv/src/engine", "packages/env", "packages/rocksdb"],
    why: "only the engine on disk uses the addon",
  })),
  {
    path: "packages/kv/src/txn",
    values: ["packages/env"],
    types: ["packages/kv/src/core"],
    why: "the interface must not depend on an implementation",
  },
  {
    path: "packages/kv/src/postgres",
    values: ["packages/kv/src/txn", "packages/env"],
    why: "it is an independent implementation of the transaction interface",
  },
  {
    path: "packages/kv/src/timestamps",
    values: [
      "packages/kv/src/core",
      "packages/kv/src/engine",
      "packages/kv/src/rpc",
      "packages/env",
    ],
    types: ["packages/kv/src/proto"],
    why: "the stores and PD share the sources of time",
  },
  {
    path: "packages/kv/src/embedded",
    values: [
      "packages/kv/src/core",
      "packages/kv/src/timestamps",
      "packages/kv/src/engine",
      "packages/kv/src/txn",
      "packages/env",
    ],
    why: "the embedded store must work with any engine",
  },
  {
    path: "packages/kv/src/proto",
    values: ["packages/env"],
    why: "messages are plain data",
  },
  {
    path: "packages/kv/src/rpc",
    values: ["packages/kv/src/proto", "packages/env"],
    why: "the transport does not interpret calls",
  },
  {
    path: "packages/kv/src/multiraft",
    values: [
      "packages/kv/src/core/sweep.ts",
      "packages/kv/src/engine",
      "packages/kv/src/proto",
      "packages/kv/src/rpc",
      "packages/raft",
      "packages/env",
    ],
    why: "Raft groups replicate opaque entries",
  },
  {
    path: "packages/kv/src/pd",
    values: [
      "packages/kv/src/core",
      "packages/kv/src/timestamps",
      "packages/kv/src/engine",
      "packages/kv/src/proto",
      "packages/kv/src/multiraft",
      "packages/kv/src/health/activity-replies.ts",
      "packages/kv/src/recovery/coordinator.ts",
      "packages/kv/src/recovery/recovery-api.ts",
      "packages/kv/src/rpc",
      "packages/raft",
      "packages/env",
    ],
    types: ["packages/kv/src/health", "packages/kv/src/recovery"],
    why: "PD and the stores communicate only by RPC",
  },
  {
    path: "packages/kv/src/store",
    values: [
      "packages/kv/src/core",
      "packages/kv/src/timestamps",
      "packages/kv/src/engine",
      "packages/kv/src/proto",
      "packages/kv/src/multiraft",
      "packages/kv/src/recovery/store-agent.ts",
      "packages/kv/src/rpc",
      "packages/raft",
      "packages/env",
    ],
    why: "PD and the stores communicate only by RPC",
  },
  {
    path: "packages/kv/src/store/backup/chunks",
    values: [
      "packages/kv/src/backup/chunks/codec.ts",
      "packages/kv/src/backup/records.ts",
      "packages/kv/src/store",
      "packages/kv/src/core",
      "packages/kv/src/engine",
      "packages/env",
    ],
    types: ["packages/kv/src/proto", "packages/kv/src/rpc"],
    why: "only this part of the store knows the format of Sampan's backups",
  },
  {
    path: "packages/kv/src/store/coprocessor",
    values: [
      "packages/kv/src/store",
      "packages/kv/src/core",
      "packages/kv/src/engine",
      "packages/kv/src/proto",
      "packages/kv/src/rpc",
      "packages/coprocessor",
      "packages/env",
    ],
    why: "only this part of the store knows SQL",
  },
  {
    path: "packages/kv/src/client",
    values: [
      "packages/kv/src/core",
      "packages/kv/src/txn",
      "packages/kv/src/proto",
      "packages/kv/src/rpc",
      "packages/env",
    ],
    why: "the client must reach a cluster only over the network",
  },
  {
    path: "packages/kv/src/health",
    values: [
      "packages/kv/src/client",
      "packages/kv/src/core",
      "packages/kv/src/proto",
      "packages/kv/src/rpc",
      "packages/env",
    ],
    why: "the checks also run in clients, so they must not load PD or a store",
  },
  {
    path: "packages/kv/src/backup",
    values: [
      "packages/kv/src/timestamps/ask-time.ts",
      "packages/kv/src/store/feed/deletion-records.ts",
      "packages/kv/src/client",
      "packages/kv/src/core",
      "packages/kv/src/proto",
      "packages/env",
    ],
    types: ["packages/backup", "packages/kv/src/store/feed/change-feed.ts"],
    why: "a backup and a restore use only what any client may request",
  },
  {
    path: "packages/kv/src/backup/summary.ts",
    values: ["packages/backup", "packages/kv/src/client", "packages/kv/src/core", "packages/env"],
    types: ["packages/kv/src/backup"],
    why: "it tells PD, as any client may, what a backup destination holds",
  },
  {
    path: "packages/kv/src/recovery",
    values: [
      "packages/kv/src/client",
      "packages/kv/src/core",
      "packages/kv/src/engine",
      "packages/kv/src/multiraft",
      "packages/kv/src/pd",
      "packages/kv/src/proto",
      "packages/kv/src/rpc",
      "packages/kv/src/store",
      "packages/env",
    ],
    types: ["packages/kv/src/timestamps"],
    why: "it has both PD's and the stores' side of a recovery, which communicate only by RPC",
  },
  {
    path: "packages/kv/src/adopt",
    values: [
      "packages/kv/src/embedded",
      "packages/kv/src/engine",
      "packages/kv/src/pd",
      "packages/kv/src/store",
      "packages/env",
    ],
    why: "it converts an embedded store's records into a node's",
  },
  {
    path: "packages/registry/src/base/core",
    values: [
      "packages/oci/src/model",
      "packages/scanner/src/model.ts",
      "packages/registry/src/base/schema",
      "packages/env/src/parse",
      "packages/env/src/backoff.ts",
      "packages/env/src/cache.ts",
      "packages/env/src/time/deadlines.core.ts",
    ],
    types: ["packages/env", "packages/registry", "packages/scanner", "packages/trust"],
    why: pureNote,
  },
  {
    path: "packages/registry",
    values: [
      "packages/oci",
      "packages/env",
      "packages/backup",
      "packages/delta",
      "packages/kv/src/txn",
      "packages/scanner",
      "packages/trust",
    ],
    why: "the registry must work with any store that implements kv/txn",
  },
  {
    path: "packages/portal",
    values: [
      "packages/registry/src/base/schema",
      "packages/registry/src/api.ts",
      "packages/registry/src/base/core/doublestar.ts",
    ],
    why: "the portal uses only the public API",
  },
  {
    path: "packages/server",
    values: [
      "packages/portal/src/files.ts",
      "packages/backup",
      "packages/delta",
      "packages/env",
      "packages/oci",
      "packages/kv",
      "packages/registry",
      "packages/p2p",
    ],
    why: "a composition root",
  },
  {
    path: "packages/cli",
    values: [
      "packages/env",
      "packages/server",
      "packages/registry/src/base/schema",
      "packages/registry/src/api.ts",
    ],
    why: "admin commands call the server over HTTP",
  },
  {
    path: "packages/cli/src/admin/client",
    values: [
      "packages/cli",
      "packages/env",
      "packages/oci/src/remote",
      "packages/registry/src/base/schema",
      "packages/registry/src/api.ts",
      "packages/server",
    ],
    why: "admin commands use the shared HTTP client",
  },
  {
    path: "packages/cli/src/direct-request.ts",
    values: ["packages/cli", "packages/env", "packages/oci/src/remote"],
    why: "requests to nodes use the shared HTTP client",
  },
  {
    path: "packages/cli/src/host/tidb-blacklist.ts",
    values: ["packages/cli", "packages/coprocessor"],
    why: "it lists the SQL functions that this release lacks",
  },
  {
    path: "packages/cli/src/artifact",
    values: [
      "packages/cli",
      "packages/env",
      "packages/oci/src/layers",
      "packages/oci/src/model",
      "packages/oci/src/remote",
      "packages/trust",
    ],
    why: "these commands must work with any registry",
  },
  {
    path: "packages/cli/src/backup",
    values: [
      "packages/backup",
      "packages/cli",
      "packages/env",
      "packages/oci/src/remote",
      "packages/registry/src/base/schema",
      "packages/server",
    ],
    why: "a backup reads the registry over HTTP, and a restore is a role of the server",
  },
  {
    path: "packages/cli/src/state",
    values: [
      "packages/cli",
      "packages/env",
      "packages/oci/src/remote",
      "packages/registry/src/base/schema",
      "packages/state",
    ],
    why: "export, apply and import call the registries over HTTP",
  },
  {
    path: "packages/cli/src/kubernetes",
    values: [
      "packages/cli",
      "packages/env",
      "packages/oci/src/model",
      "packages/oci/src/remote",
      "packages/registry/src/api.ts",
      "packages/server",
    ],
    why: "these commands call the Kubernetes API and a registry with the shared HTTP client",
  },
  {
    path: "packages/cli/src/kv",
    values: [
      "packages/cli",
      "packages/env",
      "packages/kv/src/client",
      "packages/kv/src/core",
      "packages/kv/src/health",
    ],
    types: ["packages/kv/src/pd"],
    why: "these commands must reach a cluster only over the network",
  },
  ...["actions", "continuous"].map((name) => ({
    path: `packages/cli/src/kv/backup-${name}.ts`,
    values: ["packages/backup", "packages/cli", "packages/env", "packages/kv/src/backup"],
    why: "it connects a cluster to a backup destination",
  })),
  { path: "packages/sim", values: ["packages"], why: "a composition root" },
  { path: "bench", values: ["packages"], why: "a composition root" },
  { path: "test", values: ["packages"], why: "a composition root" },
  { path: "tools", values: ["packages", "tools"], why: "a composition root" },
];

/** A `.core.ts` file of the registry follows the rules of `base/core`, wherever it is. */
function pathForRules(file: string): string {
  return file.replace(
    /^(packages\/registry\/src)\/.*\/([^/]+\.core(?:\.test)?\.ts)$/,
    "$1/base/core/$2",
  );
}

/** Returns the area with the longest path that contains the file. */
export function areaOf(file: string): Area | null {
  const path = pathForRules(file);
  const owners = areas.filter((area) => path === area.path || path.startsWith(`${area.path}/`));
  return owners.reduce<Area | null>(
    (best, area) => (best === null || area.path.length > best.path.length ? area : best),
    null,
  );
}

/** Returns why `from` may not import `to`, or null if it may. */
export function areaViolation(from: string, to: string, typesOnly: boolean): string | null {
  const source = areaOf(from);
  const target = areaOf(to);
  if (source === null) return `${from} belongs to no area: give it one in tools/boundaries.ts`;
  if (target === null) return `${to} belongs to no area: give it one in tools/boundaries.ts`;
  if (source === target) return null;
  const may = [source.path, ...source.values, ...(typesOnly ? (source.types ?? []) : [])];
  if (may.some((path) => to === path || to.startsWith(`${path}/`))) return null;
  const what = typesOnly ? "types" : "values";
  const list = may.join(", ");
  return `${source.path} must not import ${what} from ${target.path} (${source.why}); allowed: ${list}`;
}

/** Renders the table of docs/development/import-rules.md. */
export function renderRules(): string {
  const short = (path: string) => path.replace("packages/", "").replace("/src", "");
  const rows = areas.map((area) => {
    const values = area.values.map(short).join(", ") || "nothing";
    const types = (area.types ?? []).map(short).join(", ");
    const all = types === "" ? values : `${values}; types of ${types}`;
    return `| \`${short(area.path)}\` | ${all} | ${area.why} |`;
  });
  return ["| Part | May import | Reason |", "|---|---|---|", ...rows].join("\n");
}
