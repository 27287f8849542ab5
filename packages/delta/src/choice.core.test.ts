import assert from "node:assert/strict";
import test from "node:test";
import { rankBases, savedMs } from "./choice.core.ts";
import { LinkMeter } from "./link-meter.ts";

const layer = (digest: string, megabytes: number, compression = "gzip") => ({
  digest,
  size: megabytes * 1e6,
  mediaType: `application/vnd.oci.image.layer.v1.tar+${compression}`,
});

test("the likeliest base has the target's place and size, in the newest image", () => {
  const [system, target] = [layer("system", 30), layer("app-3", 31)];
  const image = [system, layer("libraries-3", 28), target];
  const earlier = [
    [system, layer("libraries-2", 31), layer("app-2", 30)],
    [system, layer("libraries-2", 31), layer("app-1", 30)],
    [layer("tiny", 1), layer("huge", 500), layer("other-compression", 31, "zstd")],
  ];
  const ranked = rankBases(target, image, earlier).map(({ digest }) => digest);
  assert.deepEqual(ranked, ["app-2", "app-1", "libraries-2"]);
  for (const whole of [layer("small", 0.1), layer("zstd", 31, "zstd")])
    assert.deepEqual(rankBases(whole, [whole], [[layer("old", whole.size / 1e6)]]), []);
});

test("a delta pays on a slow link, and not on one that is faster than the rebuild", () => {
  const transfer = { size: 50e6, deltaBytes: 1e6, applyMs: 1_000 };
  assert.equal(savedMs({ ...transfer, linkBytesPerMs: 7_000 }), 6_000);
  assert.ok(savedMs({ ...transfer, linkBytesPerMs: 125_000 }) < 0);
});

test("a link's speed counts concurrent transfers together, and leaves out idle time", () => {
  let nowMs = 0;
  const meter = new LinkMeter({ monotonic: () => nowMs });
  for (let round = 0; round < 2; round++) {
    assert.equal(meter.bytesPerMs === null, round === 0);
    nowMs += 60_000;
    using one = meter.begin();
    using other = meter.begin();
    for (let step = 0; step < 1_000; step++) {
      nowMs += 10;
      for (const transfer of [one, other]) transfer.add(5_000);
    }
  }
  assert.equal(Math.round((meter.bytesPerMs ?? 0) / 10), 100);
});

test("waits for a core during a transfer slow the rebuild, and not the link", () => {
  let nowMs = 0;
  const times = { ranMs: 0, waitedMs: 0 };
  const meter = new LinkMeter({ monotonic: () => nowMs, threadTimes: () => ({ ...times }) });
  const pass = (ranMs: number, waitedMs: number, idleMs: number): void => {
    nowMs += ranMs + waitedMs + idleMs;
    times.ranMs += ranMs;
    times.waitedMs += waitedMs;
  };
  for (let round = 0; round < 4; round++) {
    pass(5_000, 0, 0);
    using transfer = meter.begin();
    pass(100, 700, 200);
    transfer.add(3e6);
  }
  assert.equal(Math.round((meter.bytesPerMs ?? 0) / 1_000), 10);
  assert.equal(Math.round(meter.slowdown), 8);
});
