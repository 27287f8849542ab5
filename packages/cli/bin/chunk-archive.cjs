// Lets a process load its own version's chunks after an upgrade or a rebuild has deleted them.
//
// A server loads most features on first use, perhaps weeks after its start. So it keeps an archive of all
// chunks open: an open file stays readable when it is deleted, and takes no memory.
//
// The archive holds the index's length in four bytes, the index as JSON, and each chunk in gzip.

"use strict";

const { existsSync, fstatSync, openSync, readSync, statSync } = require("node:fs");
const Module = require("node:module");
const { basename, join } = require("node:path");

const archiveName = "chunks.archive";
const headerBytes = 4;

/**
 * @param {readonly [string, string][]} chunks Names and code.
 * @returns {Buffer}
 */
function encodeArchive(chunks) {
  const bodies = chunks.map(([, code]) => require("node:zlib").gzipSync(code));
  const index = Buffer.from(JSON.stringify(chunks.map(([name], at) => [name, bodies[at].length])));
  const header = Buffer.alloc(headerBytes);
  header.writeUInt32BE(index.length);
  return Buffer.concat([header, index, ...bodies]);
}

/**
 * @param {string} directory Holds the chunks and their archive.
 * @returns {NodeJS.Require} the `require` of the chunks.
 */
function createChunkRequire(directory) {
  const archive = join(directory, archiveName);
  const descriptor = openSync(archive, "r");
  const { ino } = fstatSync(descriptor);
  const requireFile = Module.createRequire(archive);

  function requireChunk(name) {
    if (!name.startsWith(".")) return requireFile(name);
    const path = join(directory, name);
    if (path in require.cache) return require.cache[path].exports;
    const isInstalled = existsSync(path) && statSync(archive, { throwIfNoEntry: false })?.ino === ino;
    const code = isInstalled ? null : readChunk(descriptor, basename(path));
    return code === null ? requireFile(name) : runModule(path, code);
  }
  return Object.assign(requireChunk, requireFile);
}

/** @returns {string | null} null if the archive has no such chunk. */
function readChunk(descriptor, name) {
  const read = (position, length) => {
    const bytes = Buffer.alloc(length);
    return bytes.subarray(0, readSync(descriptor, bytes, 0, length, position));
  };
  const index = read(headerBytes, read(0, headerBytes).readUInt32BE());
  let position = headerBytes + index.length;
  for (const [each, length] of JSON.parse(index.toString())) {
    if (each === name) return require("node:zlib").gunzipSync(read(position, length)).toString();
    position += length;
  }
  return null;
}

/** Chunks have no cycles, so a chunk can enter the cache after it has run. */
function runModule(path, code) {
  const chunk = Object.assign(new Module(path), { filename: path });
  // Unlike node:vm, this supports `import()` without an experimental warning.
  chunk._compile(code, path);
  chunk.loaded = true;
  require.cache[path] = chunk;
  return chunk.exports;
}

module.exports = { archiveName, createChunkRequire, encodeArchive };
