// Makes stack traces name source files and lines instead of the bundle's chunks.
//
// Node's own support parses the source map of each file as it loads. This reads a small table, and only
// when a stack that passes through the chunk is formatted.

"use strict";

const { readFileSync } = require("node:fs");

/**
 * @typedef {object} LineTable
 * @property {[number, string][]} sources The index of the line at which each source file starts.
 * @property {number[]} lines For each line of the chunk, its line in the source, or 0.
 */

/** @type {Map<string, LineTable>} Has at most one entry for each chunk. */
const tables = new Map();

/** @param {string} directory Holds the chunks. */
function translateStackTraces(directory) {
  const format = Error.prepareStackTrace ?? formatPlainly;
  Error.prepareStackTrace = (error, frames) => {
    let stack = format(error, frames);
    if (typeof stack !== "string") return stack;
    for (const frame of frames) {
      const [chunk, line] = [frame.getFileName(), frame.getLineNumber()];
      const source = chunk?.startsWith(directory) ? sourceOf(chunk, line - 1) : null;
      if (source !== null) stack = stack.replace(`${chunk}:${line}:${frame.getColumnNumber()}`, source);
    }
    return stack;
  };
}

function formatPlainly(error, frames) {
  return [Error.prototype.toString.call(error), ...frames].join("\n    at ");
}

function sourceOf(chunk, index) {
  try {
    if (!tables.has(chunk)) tables.set(chunk, JSON.parse(readFileSync(`${chunk}.lines`, "utf8")));
    const { sources, lines } = tables.get(chunk);
    return lines[index] ? `${sources.findLast(([start]) => start <= index)[1]}:${lines[index]}` : null;
  } catch {
    // The error that is being reported may be a lack of file descriptors.
    return null;
  }
}

module.exports = { translateStackTraces };
