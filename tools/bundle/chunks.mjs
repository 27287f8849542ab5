// Checks and tunes the links between chunks.

const getter =
  /^Object\.defineProperty\(exports, "([\w$]+)", \{\s+enumerable: true,\s+get: function\(\) \{\s+return ([\w$]+);\s+\}\s+\}\);$/gm;
const constant =
  /^(?:(?:const|class|(?:async )?function\*?) ([\w$]+)|var ([\w$]+) = (?:class\b|\S*rolldown_runtime))/gm;

/**
 * Exports constants as plain properties. The bundler's getters turn `exports` into a hash table, so V8
 * could not inline a call into another chunk. They are at the end of the chunk, so no source line moves.
 *
 * @param {string} code
 */
export function withPlainExports(code) {
  const constants = new Set([...code.matchAll(constant)].map((found) => found[1] ?? found[2]));
  return code.replace(getter, (found, name, local) =>
    constants.has(local) ? `exports.${name} = ${local};` : found,
  );
}

/**
 * In a cycle of CommonJS files, one would silently read `undefined` from the other.
 *
 * @param {readonly { fileName: string, imports: readonly string[] }[]} chunks
 */
export function requireNoCycle(chunks) {
  const unvisited = new Map(chunks.map((chunk) => [chunk.fileName, chunk.imports]));
  /** @type {(name: string, path: readonly string[]) => void} */
  const visit = (name, path) => {
    if (path.includes(name))
      throw new Error(`chunks import each other: ${[...path, name].join(" > ")}`);
    for (const next of unvisited.get(name) ?? []) visit(next, [...path, name]);
    unvisited.delete(name);
  };
  for (const name of unvisited.keys()) visit(name, []);
}
