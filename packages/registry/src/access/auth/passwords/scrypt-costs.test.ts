import { equal } from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { scryptCosts } from "./scrypt-costs.ts";

test("hashes are cheap in a test process, but not in a process that only loads the registry", () => {
  equal(scryptCosts().logN, 6);
  const program = `
    await import("${new URL("../../../registry.js", import.meta.url)}");
    const { scryptCosts } = await import("${new URL("./scrypt-costs.js", import.meta.url)}");
    console.log(JSON.stringify(scryptCosts()));`;
  const output = execFileSync(process.execPath, ["--input-type=module", "--eval", program]);
  equal(output.toString(), '{"logN":15,"r":8,"p":3}\n');
});
