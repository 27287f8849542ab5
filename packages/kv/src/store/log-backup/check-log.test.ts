import assert from "node:assert/strict";
import { test } from "node:test";
import { errorMessage, IoError } from "@sampan/env";
import type { Timestamp } from "../../core/index.ts";
import { EncryptionMethod } from "../../proto/brpb.ts";
import { createMemoryStorage } from "../backup/testing/memory-backups.ts";
import { checkLog, explainDamage } from "./check-log.ts";
import { truncationName } from "./log-bounds.ts";
import { checkpointFolder, metadataFolder } from "./log-chain.ts";
import { type LogWorld, rowKey, withLog } from "./testing/log-world.ts";
import { verifyLog } from "./verify-log.ts";

/** Writes three files on each store. Returns the start and the commits. */
async function writeHistory(log: LogWorld): Promise<[Timestamp, ...Timestamp[]]> {
  const times: [Timestamp, ...Timestamp[]] = [await log.start()];
  for (let round = 0; round < 6; round++) {
    times.push(await log.commit(round % 2, rowKey(7n, `${round}`), "value"));
    await log.advance(1);
  }
  await log.advance(1);
  return times;
}

/** Asserts that the message names ranges, and that they restore. Returns the end of the first. */
async function assertRanges(log: LogWorld, message: string): Promise<Timestamp> {
  const ranges = [...message.matchAll(/from (\d+) \S+ to (\d+)/g)];
  for (const [, from = "", to = ""] of ranges) await log.assertRestores(BigInt(from), BigInt(to));
  return BigInt(ranges[0]?.[2] ?? assert.fail(`no range in: ${message}`));
}

function refusalOf(log: LogWorld, startTs: Timestamp): Promise<string> {
  return checkLog(log.storage, { startTs, restoreTs: log.checkpointTs }).then(
    () => "",
    errorMessage,
  );
}

test("any set of missing or emptied metadata files is refused, with ranges that restore", () =>
  withLog(async (log) => {
    const [startTs] = await writeHistory(log);
    const [whole, names] = [new Map(log.files), log.chainNames];
    assert.equal(names.length, 6);
    const ends = new Set<Timestamp>();
    for (const isEmptied of [false, true]) {
      for (let set = 1; set < 2 ** names.length; set++) {
        for (const name of names.filter((_, at) => set & (1 << at))) {
          if (isEmptied) log.files.set(name, Buffer.alloc(0));
          else log.files.delete(name);
        }
        const message = await refusalOf(log, startTs);
        assert.match(message, isEmptied ? /is damaged/ : /is missing/);
        ends.add(await assertRanges(log, message));
        const sent = log.select(startTs, log.checkpointTs);
        assert.ok(
          sent.some(({ tableId }) => tableId === 7n),
          "BR still calls a store",
        );
        for (const [name, content] of whole) log.files.set(name, content);
      }
    }
    assert.ok(ends.size >= 5);
  }));

test("a truncated log restores, and still shows a missing file", () =>
  withLog(async (log) => {
    for (const commitTs of await writeHistory(log)) {
      log.truncate(commitTs + 1n);
      await log.assertRestores(commitTs + 1n, log.checkpointTs);
      assert.equal(await refusalOf(log, 1n), "");
      if (log.files.delete(log.chainNames[0] ?? ""))
        assert.match(await refusalOf(log, 1n), /is missing/);
    }
    const startTs = log.checkpointTs;
    const commitTs = await log.commit(0, rowKey(7n, "later"), "value");
    await log.advance();
    await log.assertRestores(startTs, commitTs);
  }));

test("a file that an interrupted writer left behind does not hide a missing one", () =>
  withLog(async (log) => {
    const startTs = await log.start();
    const { storage } = log.node(0);
    storage.write = async (name, content) => {
      await log.storage.write(name, content);
      if (log.chainNames.length > 0) throw new IoError("io", "interrupted");
    };
    await log.commit(0, rowKey(7n, "a"), "1");
    await log.advance(1);
    await log.put("pause/t");
    const commitTs = await log.commit(0, rowKey(7n, "b"), "2");
    storage.write = log.storage.write;
    await log.delete("pause/");
    await log.advance();
    await log.assertRestores(startTs, commitTs);
    assert.ok(log.files.delete(log.chainNames[1] ?? ""));
    assert.match(await refusalOf(log, startTs), /number 1 of store \d+\) is missing/);
  }));

test("a schema change survives the loss of the whole chain, so that BR still finds its table", () =>
  withLog(async (log) => {
    const startTs = await log.start();
    const commitTs = await log.commit(0, Buffer.from("mDB:1"), "table");
    await log.advance();
    assert.equal(new Set(log.select(startTs, commitTs).map(({ name }) => name)).size, 2);
    for (const name of log.chainNames) log.files.delete(name);
    assert.equal(log.select(startTs, commitTs).length, 1);
    log.truncate(commitTs + 1n);
    assert.deepEqual(log.select(startTs, commitTs), []);
  }));

test("a damaged log file or checkpoint is refused, with ranges that restore", () =>
  withLog(async (log) => {
    const [startTs, , , thirdTs = 0n] = await writeHistory(log);
    const restoreTs = log.checkpointTs;
    const name = [...log.files.keys()].filter((each) => each.endsWith(".log"))[2] ?? "";
    log.files.get(name)?.fill(1, 10, 12);
    await assert.rejects(log.assertRestores(startTs, restoreTs), /checksum mismatch/);
    const message = await explainDamage(log.storage, { startTs, restoreTs }, name);
    assert.equal(await assertRanges(log, message), thirdTs - 1n);
    for (const [each, content] of log.files) {
      if (!each.startsWith(checkpointFolder)) continue;
      content.writeBigUInt64LE(restoreTs + 1n);
      assert.match(await refusalOf(log, startTs), /no intact checkpoint file reaches/);
    }
  }));

test("a log with TiKV's names passes", async () => {
  const files = new Map([
    ["v1/global_checkpoint/1.ts", Buffer.alloc(8, 1)],
    ["v1/backupmeta/435213818858112001-12345678-1234-4123-8123-123456789012.meta", Buffer.alloc(9)],
  ]);
  await assert.doesNotReject(checkLog(createMemoryStorage(files), { startTs: 1n, restoreTs: 9n }));
});

const verify = (log: LogWorld) => verifyLog(log.storage, () => {});

test("verification finds each missing, cut or altered file, and gives ranges that restore", () =>
  withLog(async (log) => {
    const [startTs, , secondTs = 0n] = await writeHistory(log);
    const ranges = [{ startTs, restoreTs: log.checkpointTs }];
    assert.deepEqual(await verify(log), { files: 6, problems: [], ranges });
    for (const [name, content] of [...log.files]) {
      if (!name.endsWith(".log") && !log.chainNames.includes(name)) continue;
      const altered = Buffer.from(content.map((byte, at) => (at === 20 ? byte ^ 1 : byte)));
      for (const damaged of [null, content.subarray(0, -1), altered]) {
        if (damaged === null) log.files.delete(name);
        else log.files.set(name, damaged);
        const report = await verify(log);
        assert.equal(report.problems.length, 1, name);
        for (const range of report.ranges) await log.assertRestores(range.startTs, range.restoreTs);
      }
      log.files.set(name, content);
    }
    const read: typeof log.storage.read = (name) => {
      if (name.endsWith(".log")) log.truncate(secondTs + 1n);
      return log.storage.read(name);
    };
    assert.deepEqual((await verifyLog({ ...log.storage, read }, () => {})).problems, []);
    for (const name of [`${checkpointFolder}99.ts`, truncationName]) {
      log.files.set(name, Buffer.alloc(0));
      assert.match((await verify(log)).problems.join(), RegExp(`${name} is damaged`));
    }
  }));

test("verification notices the loss of a whole folder, and needs no key", () =>
  withLog(async (log) => {
    const plaintextDataKey = {
      cipherType: EncryptionMethod.aes256Ctr,
      cipherKey: Buffer.alloc(32, 7),
    };
    await log.start({ securityConfig: { plaintextDataKey } });
    await log.commit(0, rowKey(7n, "a"), "secret");
    await log.advance();
    assert.deepEqual((await verify(log)).problems, []);
    for (const [name, content] of log.files) if (name.endsWith(".log")) content.fill(0);
    assert.match((await verify(log)).problems.join(), /\.log is damaged/);
    const lose = (folder: string) => {
      for (const name of log.files.keys()) if (name.startsWith(folder)) log.files.delete(name);
    };
    lose(metadataFolder);
    assert.match((await verify(log)).problems.join(), /number 1 of store \d+\) is missing/);
    lose(checkpointFolder);
    await assert.rejects(verify(log), /no intact file of a Sampan store/);
  }));
