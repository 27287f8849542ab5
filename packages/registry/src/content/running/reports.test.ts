import { deepEqual, equal, ok } from "node:assert/strict";
import {
  changesOf,
  type Digest,
  type NodeReport,
  nodeImagesOf,
  runningImagesMax,
} from "@sampan/oci/model";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { countingStore, noCounts } from "../../base/meta/testing/counting-store.ts";
import { worldTest } from "../distribution/testing/registry-world.ts";
import { applyReports } from "./reports.store.ts";
import { imageNodes, nodeImages, reportedNodes, runningTotals } from "./tables.store.ts";

const digestOf = (image: number) => `sha256:${String(image).padStart(64, "0")}` as Digest;
const running = (...images: number[]) =>
  nodeImagesOf(
    images.map((image, at) => ({ digest: digestOf(image), image: `app:${image}`, name: `c${at}` })),
  );
const range = (from: number, length: number) => Array.from({ length }, (_, at) => from + at);
const report = (node: string, ...args: Parameters<typeof changesOf>): NodeReport => ({
  node,
  name: node,
  ...changesOf(...args),
});
const gone = (node: string): NodeReport => ({
  node,
  name: "",
  since: null,
  state: null,
  images: [],
});

function inventoryOf({ env, store }: Parameters<typeof applyReports>[0]) {
  return {
    async apply(source: string, ...reports: NodeReport[]) {
      const applied = await applyReports({ env, store }, source, reports);
      ok(applied.ok);
      return applied.value;
    },
    totals: (...images: number[]) =>
      withSnapshot(store, async (reader) =>
        (await runningTotals.getMany(reader, images.map(digestOf))).map(
          (total) => total && [total.nodes, total.containers],
        ),
      ),
    rows: () =>
      withSnapshot(store, async (reader) => {
        const tables = [imageNodes, nodeImages, reportedNodes, runningTotals];
        const ids = tables.map((each) => each.scanIds(reader, each.range(), { limit: 1 }));
        return (await Promise.all(ids)).flat().length;
      }),
  };
}

worldTest(
  "changes follow the stored state, and a source changes only its own",
  {},
  async (world) => {
    const { apply, totals, rows } = inventoryOf(world);
    const [first, second, third] = [running(1, 1, 2), running(1, 3), running(4)];
    await apply("a", report("n", null, first), report("m", null, running(1)));
    await apply("b", report("n", null, running(2)));
    deepEqual(await totals(1, 2, 3), [[2, 3], [2, 2], null]);
    deepEqual((await apply("a", report("n", second, third))).resend, ["n"]);
    for (const _ of ["once", "again"])
      deepEqual((await apply("a", report("n", first, second))).resend, []);
    deepEqual(await totals(1, 2, 3, 4), [[2, 2], [1, 1], [1, 1], null]);
    await apply("a", report("n", null, third));
    deepEqual(await totals(1, 2, 3, 4), [[1, 1], [1, 1], null, [1, 1]]);
    await apply("a", gone("n"), gone("m"));
    await apply("b", gone("n"));
    equal(await rows(), 0);
  },
);

worldTest("full nodes fit in transactions, and one image more is refused", {}, async (world) => {
  const { apply, totals } = inventoryOf(world);
  const [full, other] = [0, 1_000].map((from) => running(...range(from, runningImagesMax)));
  ok(full && other);
  await apply("a", report("n", null, full), report("m", null, full));
  await apply("a", report("n", full, other), report("m", full, other));
  deepEqual(await totals(0, 1_000), [null, [2, 2]]);
  const more = running(...range(1_000, runningImagesMax + 1));
  deepEqual((await apply("a", report("n", other, more))).tooLarge, ["n"]);
  deepEqual(await totals(1_000, 1_000 + runningImagesMax), [[2, 2], null]);
});

worldTest("names that JSON must escape do not overfill a transaction", {}, async (world) => {
  const { apply, totals } = inventoryOf(world);
  const node = "n".repeat(320);
  const whole = (from: number, name: string): NodeReport => {
    const containers = Array.from({ length: 8 }, () => name);
    const digests = range(from, runningImagesMax).map(digestOf);
    const images = digests.map((digest) => ({ digest, name, count: 8, containers }));
    return { node, name, since: null, state: String(from), images };
  };
  for (const [at, letter] of ["\x01", '"', "a", "b"].entries()) {
    await apply("a", whole(at * 1_000, letter.repeat(letter === "b" ? 316 : 320)));
    deepEqual(await totals(at * 1_000), [[1, 8]]);
  }
});

worldTest(
  "concurrent requests, each with its own store, repeat no transaction",
  {},
  async (world) => {
    const counts = noCounts();
    const apply = (node: string, image: number) =>
      inventoryOf({ env: world.env, store: countingStore(world.store, () => counts) }).apply(
        "a",
        report(node, null, running(image)),
      );
    await apply("earlier", 1);
    counts.writes = 0;
    for (const node of range(0, 24)) await apply(`a-${node}`, 2);
    const inTurn = counts.writes;
    counts.writes = 0;
    await Promise.all(range(0, 24).map((node) => apply(`b-${node}`, 3)));
    equal(counts.writes, inTurn);
    deepEqual(await inventoryOf(world).totals(3), [[24, 24]]);
  },
);
