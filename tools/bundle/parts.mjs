// What the bundle starts from, and how it treats libraries.

/**
 * The modules that are loaded by path, below packages/. A worker that is not listed runs from dist/.
 *
 * @type {Readonly<Record<string, string>>}
 */
export const entryPoints = {
  process: "cli/dist/process.js",
  "worker-process": "server/dist/workers/worker-process.js",
  "sibling-process": "server/dist/kv/host/sibling-process.js",
  "coprocessor-worker": "kv/dist/store/coprocessor/worker.js",
  "scan-worker": "scanner/dist/layers/worker.js",
  "feed-worker": "scanner/dist/feed/convert-worker.js",
  "download-worker": "p2p/dist/source/threads/worker.js",
  "delta-worker": "delta/dist/worker.js",
  // For tools/test-runner/cheap-hashes.cjs.
  "scrypt-costs": "registry/dist/access/auth/passwords/scrypt-costs.js",
};

/** A `require` loads these on first use. The bundler itself splits the code only at an `import()`. */
export const lazyLibraries = [
  "@fastify/ajv-compiler",
  "@fastify/fast-json-stringify-compiler",
  "pino",
  "pino-pretty",
  "prom-client",
  "semver",
];

/**
 * These load from node_modules, as CommonJS. They find files or optional packages at run time, or are
 * seldom used.
 */
export const unbundledLibraries = [
  /^@(aws-sdk|azure|grpc|opentelemetry)\//,
  /^(light-my-request|node-sqlite3-wasm|pg|re2js)$/,
];

/** @param {string} name */
export function libraryEntry(name) {
  return `lib-${name.replace(/^@/, "").replace("/", "-")}`;
}
