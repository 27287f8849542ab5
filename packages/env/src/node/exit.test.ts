import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

/** Exits while large functions are being compiled, with a buffer that takes the heap past its limit. */
const script = `
  require(process.argv[1]).collectAtExit();
  const body = "o.a = o.b + o.c;".repeat(5000);
  const functions = [0, 1, 2].map(
    (id) => new Function("o", "n", "while (n--); if (!o) return " + id + ";" + body),
  );
  for (const each of functions) each(null, 0);
  for (const each of functions) each(null, 100000);
  globalThis.buffer = Buffer.allocUnsafeSlow(50 * 2 ** 20);
  process.exit(7);
`;

test("a process exits although a compiler thread needs more heap", () => {
  const flags = ["--no-incremental-marking", "--initial-old-space-size=12"];
  const args = [...flags, "-e", script, `${import.meta.dirname}/garbage.js`];
  for (let round = 0; round < 3; round++) {
    const ended = spawnSync(process.execPath, args, { timeout: 60_000, killSignal: "SIGKILL" });
    assert.equal(ended.status, 7, String(ended.stderr));
  }
});
