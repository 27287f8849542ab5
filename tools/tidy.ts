// Project rules that the linter cannot check. tidy.test.ts applies them, and each rule names the
// alternative. To exempt a line, give the reason: `// tidy: <reason>`.

export interface Rule {
  readonly pattern: RegExp;
  readonly instead: string;
  readonly where: (file: string) => boolean;
}

const isCode = (file: string) => file.endsWith(".ts") && !file.endsWith(".test.ts");

/** The registry's records and transactions. */
const registryStorage =
  /\/(?:base\/(?:meta|events)|content\/(?:blobs|manifests|repositories|tags|uploads))\/|\.store\.ts$/;

/** Code that also runs in the simulator, and so must get time and randomness from its Env. */
export function runsSimulated(file: string): boolean {
  if (!isCode(file) || file.startsWith("packages/kv/src/engine/rocksdb")) return false;
  // Only a store on RocksDB starts worker threads.
  if (file === "packages/kv/src/store/coprocessor/worker.ts") return false;
  // The gRPC client uses real sockets. Simulations have their own transport.
  if (file === "packages/kv/src/rpc/client.ts") return false;
  // The PostgreSQL store talks to a real server.
  if (file.startsWith("packages/kv/src/postgres/")) return false;
  if (file.startsWith("packages/registry/") && registryStorage.test(file)) return true;
  return file.startsWith("packages/kv/") || isCore(file);
}

/** Code that gets time and randomness from its Env, whether or not it runs in the simulator. */
function takesEnv(file: string): boolean {
  const packages = ["packages/registry/", "packages/oci/", "packages/kv/"];
  return isCode(file) && packages.some((path) => file.startsWith(path));
}

/** Pure code: a `core` folder, or a file with the suffix `.core.ts`. */
export function isCore(file: string): boolean {
  return isCode(file) && (/\/src\/(?:base\/)?core\//.test(file) || file.endsWith(".core.ts"));
}

const everywhere = (file: string) => file.endsWith(".ts") && file !== "tools/tidy.ts";
const inPackages = (file: string) => isCode(file) && file.startsWith("packages/");

/** Backups and migrations copy bytes and read old layouts, and tests damage records. */
const usesTables = (file: string) =>
  isCode(file) &&
  file.startsWith("packages/registry/") &&
  !/\/(?:backup|migrations|testing)\//.test(file);

export const rules: readonly Rule[] = [
  { pattern: /\bDate\.now\(|\bnew Date\(\)/, instead: "env.clock.now()", where: takesEnv },
  { pattern: /\bperformance\.now\(/, instead: "env.clock.monotonic()", where: takesEnv },
  {
    pattern: /\b(setTimeout|setInterval)\(/,
    instead: "env.clock.timer or sleep",
    where: takesEnv,
  },
  { pattern: /\bAbortSignal\.timeout\(/, instead: "env.clock.timer", where: takesEnv },
  {
    pattern: /\bMath\.random\(|\brandomUUID\(|\brandomBytes\(/,
    instead: "env.random",
    where: takesEnv,
  },
  { pattern: /\bconsole\./, instead: "env.log", where: takesEnv },
  {
    pattern: /\bsetImmediate\(|\bqueueMicrotask\(|\bprocess\.(?!env\b)/,
    instead: "an event of the Env (a simulated run must equal its replay)",
    where: runsSimulated,
  },
  {
    pattern:
      /\bfetch\(|\bcrypto\.subtle\b|\bfs\.promises\b|\bWeakRef\b|\bFinalizationRegistry\b|\bAtomics\b/,
    instead: "a seam (a simulated run must equal its replay)",
    where: runsSimulated,
  },
  {
    pattern: /\basync\b|\bawait\b|\bPromise\b/,
    instead: "events in, actions out",
    where: isCore,
  },
  {
    pattern: /\bFIXME\b|\bTODO\b|\bXXX\b/,
    instead: "an issue, or the work itself",
    where: everywhere,
  },
  {
    // Under test-runner/test-process.ts, a suite does not contain its tests.
    pattern: /\b(describe|suite)\b.* from "node:test"/,
    instead: "top-level tests, or context.test",
    where: everywhere,
  },
  { pattern: /@ts-ignore|@ts-nocheck/, instead: "the right type", where: everywhere },
  {
    pattern: /instanceof Error\b/,
    instead: "errorCode or errorMessage of @sampan/env (foreign errors cross realms)",
    where: inPackages,
  },
  {
    // The format record is read before it is known how to decode anything.
    pattern: /\.(?:get|put|delete)\((?!formatRecord\.)\w+\.key\(/,
    instead: "the table's own get, has, put or delete",
    where: usesTables,
  },
];

/** The formatter wraps code at 100 columns. A string or a one-line comment may be a little longer. */
export const lineCharactersMax = 110;
export const fileLinesMax = 600;
export const fileNamesForbidden = ["utils", "helpers", "common", "misc", "types", "manager"];

/** Words that the project no longer uses, with the standard term for each. */
const retiredWords: readonly (readonly [RegExp, string])[] = [
  [/vouch/i, "verify"],
  [/disbelie/i, "denylist"],
  [/hindrance/i, "retry reason"],
  [/\baskers?\b|Asker/, "actor"],
  [/\bfoul/i, "malicious"],
  [/(?:first|second)[ -]?look\b/i, "mark phase, delete phase"],
  [/\bwhoever\b/i, "the caller, the client"],
  [/\banew\b/i, "again"],
  [/\bgenuine\b/i, "official, upstream"],
];

/** Finds retired words in code, comments and prose. A released name is exempted with `// tidy:`. */
export function retiredWordFindings(text: string): Finding[] {
  return text.split("\n").flatMap((line, index) =>
    retiredWords.flatMap(([pattern, instead]) => {
      const match = line.includes("// tidy: ") ? null : pattern.exec(line);
      return match === null ? [] : [{ line: index + 1, text: `'${match[0]}': write ${instead}` }];
    }),
  );
}

export interface Finding {
  readonly line: number;
  readonly text: string;
}

/** The rules apply to code only, so comments are removed first. */
export function withoutComment(line: string): string {
  const trimmed = line.trimStart();
  if (trimmed.startsWith("//") || trimmed.startsWith("*") || trimmed.startsWith("/*")) return "";
  return line.replace(/(^|[^:"'`])\/\/ .*$/, "$1");
}

export function findings(file: string, text: string): Finding[] {
  const active = rules.filter((rule) => rule.where(file));
  const found: Finding[] = [];
  text.split("\n").forEach((line, index) => {
    if (line.includes("// tidy: ")) return;
    const code = withoutComment(line);
    for (const rule of active) {
      const match = rule.pattern.exec(code);
      if (match !== null)
        found.push({ line: index + 1, text: `'${match[0]}': use ${rule.instead}` });
    }
    if (file.endsWith(".ts") && line.length > lineCharactersMax) {
      found.push({
        line: index + 1,
        text: `${line.length} characters, ${lineCharactersMax} at most`,
      });
    }
  });
  return found;
}
