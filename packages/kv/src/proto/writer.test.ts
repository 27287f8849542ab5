import assert from "node:assert/strict";
import { test } from "node:test";
import { WireWriter } from "./writer.ts";

const part = (fill: number) => Buffer.alloc(1000, fill);

test("large messages stay intact while later and unfinished ones are written", () => {
  // From below the reused buffer's threshold to beyond its size.
  const counts = [10, 40, 300, 4500, 300, 40];
  const unfinished = new WireWriter();
  const messages = counts.map((count, fill) => {
    const writer = new WireWriter();
    for (let index = 0; index < count; index++) {
      writer.bytes(part(fill));
      if (fill === 4) unfinished.bytes(part(0xff));
    }
    return writer.finish();
  });
  for (const [fill, count] of counts.entries()) {
    assert.ok(messages[fill]?.equals(Buffer.alloc(count * 1000, fill)), `message ${fill}`);
  }
  assert.ok(unfinished.finish().equals(Buffer.alloc(300 * 1000, 0xff)));
});
