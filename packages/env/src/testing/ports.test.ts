import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:net";
import { test } from "node:test";
import { freePort } from "./ports.ts";

test("a reserved port is not returned again, even without a listener", async () => {
  const firsts = await Promise.all(Array.from({ length: 20 }, () => freePort(3)));
  assert.equal(new Set(firsts.flatMap((first) => [first, first + 1, first + 2])).size, 60);
});

test("another process is given none of this one's ports", async () => {
  const ours = await freePort();
  assert.ok(!portsOfAnotherUpTo(ours).includes(ours));
});

test("a port on which a stranger listens is passed over", async (context) => {
  const taken = (await freePort()) + 50;
  const stranger = createServer().listen(taken, "127.0.0.1");
  context.after(() => void stranger.close());
  await once(stranger, "listening");
  assert.ok(!portsOfAnotherUpTo(taken).includes(taken));
});

function portsOfAnotherUpTo(last: number): readonly number[] {
  const program = `
    import { freePort } from ${JSON.stringify(new URL("./ports.js", import.meta.url))};
    const ports = [];
    do ports.push(await freePort()); while (ports.at(-1) < ${last});
    console.log(JSON.stringify(ports));`;
  const words = ["--input-type=module", "--eval", program];
  return JSON.parse(execFileSync(process.execPath, words, { encoding: "utf8" }));
}
