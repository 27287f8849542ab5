import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { encodeTimestamp } from "../core/index.ts";
import { PageWriter } from "../engine/row-page.ts";
import type { Draft } from "../proto/codec.ts";
import { type KvPair, ScanResponse } from "../proto/kvrpcpb.ts";
import { CommandResponse } from "../proto/tikvpb.ts";
import { PairsWriter } from "./encoded-pairs.ts";
import { responseBytes } from "./response-size.ts";

const lengths = [0, 1, 5, 120, 127, 128, 256, 16_383, 16_384];
const timestamps = [0n, 1n, 127n, 128n, 2n ** 32n, 2n ** 59n + 5n, 2n ** 64n - 1n];

test("pairs that are encoded from pages, rows and errors have the bytes of the codec", () => {
  for (let seed = 1; seed <= 40; seed++) {
    const random = createSimulatedRandom(seed, "pairs");
    const someBytes = () => Buffer.alloc(lengths[random.int(lengths.length)] ?? 0, random.uuid());
    const hasCommitTs = seed % 2 === 0;
    const prefixBytes = seed % 3 === 0 ? 1 : 0;
    const writer = new PairsWriter();
    const pairs: Draft<KvPair>[] = [];
    for (let part = 0; part < 3; part++) {
      const page = new PageWriter();
      const rowsMax = pairs.length + random.int(12);
      for (let count = random.int(12); count > 0; count--) {
        const [key, value] = [someBytes(), someBytes()];
        const commitTs = hasCommitTs ? (timestamps[random.int(timestamps.length)] ?? 0n) : 0n;
        const stored = Buffer.concat([Buffer.alloc(prefixBytes, "z"), key]);
        page.add(stored, hasCommitTs ? Buffer.concat([value, encodeTimestamp(commitTs)]) : value);
        if (random.int(3) === 0) page.endRange();
        if (pairs.length < rowsMax) pairs.push({ key, value, commitTs });
      }
      const layout = { prefixBytes, hasCommitTs };
      writer.addPage({ bytes: page.finish(), entries: page.entries }, rowsMax, layout);
      const [key, value, error] = [someBytes(), someBytes(), { abort: `error ${part}` }];
      writer.add(key, value);
      writer.addError(error);
      pairs.push({ key, value }, { error });
    }
    const response = writer.finish();
    const expected = ScanResponse.encode({ pairs });
    assert.ok(ScanResponse.encode(response).equals(expected), `seed ${seed}`);
    for (const type of ["scan", "batchGet", "rawScan"] as const) {
      const plain = CommandResponse.encode({ type, value: { pairs, kvs: pairs } as object });
      assert.ok(CommandResponse.encode({ type, value: response }).equals(plain), `seed ${seed}`);
    }
    assert.ok(ScanResponse.encode({ pairs: response.pairs }).equals(expected), `seed ${seed}`);
    assert.equal(response.rows, pairs.length);
    assert.ok(responseBytes(response) >= expected.length);
  }
});
