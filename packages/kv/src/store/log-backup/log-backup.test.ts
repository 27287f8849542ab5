import assert from "node:assert/strict";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import { Channel } from "@sampan/env/async";
import { encodeTimestamp, physicalMs } from "../../core/index.ts";
import { EncryptionMethod } from "../../proto/brpb.ts";
import { createMemoryStorage } from "../backup/testing/memory-backups.ts";
import { rowKey, withLog } from "./testing/log-world.ts";

const long = "secret ".repeat(50);

test("every span of the log restores its commits, and an idle store adds no files", () =>
  withLog(async (log) => {
    await log.env.clock.sleep(20_000);
    assert.equal(log.requestCount, 2, "without a task, each store reads PD's keys once");
    const times = [await log.start()];
    times.push(await log.commit(0, rowKey(7n, "b"), "short"));
    await log.advance(1);
    const earlyTs = await log.pd.timestamp();
    times.push(await log.commit(1, Buffer.from("mDB:1"), long));
    await log.commit(1, Buffer.from("outside the task"), "x");
    await log.advance(1);
    times.push(await log.commit(0, rowKey(7n, "b"), null));
    times.push(await log.commit(0, rowKey(7n, "a"), long, earlyTs));
    times.push(await log.commit(0, rowKey(2n ** 40n, "c"), ""));
    await log.advance();
    for (const [at, startTs] of times.entries()) {
      for (const restoreTs of times.slice(at)) await log.assertRestores(startTs, restoreTs);
    }
    const { size } = log.files;
    await log.advance(4);
    assert.equal(log.files.size, size);
    assert.ok(log.env.clock.now() - physicalMs(log.checkpointTs) < 15_000);
    const [shown = []] = await log.list("storage-checkpoint/");
    assert.deepEqual(Buffer.from(shown), encodeTimestamp(log.checkpointTs));
  }));

test("a destination that is full or hangs shows an error, and the log catches up by itself", () =>
  withLog(async (log) => {
    const startTs = await log.start();
    const { storage } = log.node(0);
    const full = () => Promise.reject(new IoError("disk-full", "no space"));
    for (const [suffix, fault, shown] of [
      [".log", full, /no space/],
      [".meta", () => Promise.reject(new TypeError("bad reply")), /bad reply/],
      [".log", () => log.env.clock.sleep(50_000), /has not completed a write/],
    ] as const) {
      storage.write = async (name, content) => {
        if (name.endsWith(suffix)) await fault();
        await log.storage.write(name, content);
      };
      const firstTs = await log.commit(0, rowKey(7n, "a"), long);
      await log.advance(4);
      const lastTs = await log.commit(0, rowKey(7n, "b"), "during the outage");
      assert.match(await log.errors(), shown);
      assert.ok(log.checkpointTs < firstTs);
      storage.write = log.storage.write;
      await log.advance();
      assert.equal(await log.errors(), "");
      await log.assertRestores(startTs, lastTs);
    }
    const logFiles = [...log.files.keys()].filter((name) => name.endsWith(".log"));
    assert.equal(logFiles.length, log.chainNames.length);
  }));

test("a backlog is written in files of a limited size", () =>
  withLog(async (log) => {
    await log.put("pause/t");
    const startTs = await log.start();
    for (let row = 0; row < 20; row++)
      await log.commit(0, rowKey(7n, `${row}`), "x".repeat(2 ** 20));
    await log.delete("pause/");
    await log.advance(1);
    assert.equal(log.chainNames.length, 2);
    await log.assertRestores(startTs, log.checkpointTs);
  }));

test("a resumed task has no gap, and fails if GC has passed its checkpoint", () =>
  withLog(async (log) => {
    const startTs = await log.start();
    await log.advance(1);
    await log.put("pause/t");
    const pausedTs = await log.commit(0, rowKey(7n, "a"), "1");
    log.safePoint = log.checkpointTs;
    await log.advance();
    assert.deepEqual(log.chainNames, []);
    await log.delete("pause/");
    await log.advance();
    await log.assertRestores(startTs, pausedTs);

    await log.put("pause/t");
    const { checkpointTs } = log;
    await log.commit(0, rowKey(7n, "a"), "2");
    log.safePoint = await log.commit(0, rowKey(7n, "a"), "3");
    await log.advance(6);
    await log.delete("pause/");
    await log.advance();
    assert.match(await log.errors(), /GC safe point \d+ has passed the checkpoint/);
    assert.equal((await log.list("pause/")).length, 1);
    assert.equal(log.checkpointTs, checkpointTs);
  }));

test("a new task of the same name continues the log, ignores the old checkpoint, and keeps its end", () =>
  withLog(async (log) => {
    const startTs = await log.start();
    await log.commit(1, rowKey(7n, "a"), "1");
    await log.advance();
    await log.delete("");
    const endTs = await log.commit(0, rowKey(7n, "b"), "2");
    await log.env.clock.sleep(20_000);
    assert.deepEqual(await log.list(""), []);
    await log.put("checkpoint/t/central_global", encodeTimestamp(await log.pd.timestamp()));
    await log.start({ endTs });
    await log.advance();
    assert.equal(log.checkpointTs, endTs);
    await log.assertRestores(startTs, endTs);
    log.files.delete(log.chainNames[0] ?? "");
    await assert.rejects(log.assertRestores(startTs, endTs), /is missing/);
  }));

test("a directory that the stores do not share gets no checkpoint", () =>
  withLog(async (log) => {
    const own = new Map<string, Buffer>();
    Object.assign(log.node(1).storage, createMemoryStorage(own));
    await log.start();
    await log.commit(1, rowKey(7n, "a"), "1");
    await log.advance();
    assert.match(await log.errors(), /lacks the file backupmeta .* same directory/);
    assert.equal(own.size, 0);
    own.set("backupmeta", log.files.get("backupmeta") ?? assert.fail());
    await log.advance(3);
    assert.match(await log.errors(), /lacks the last file that store \d+ wrote/);
    assert.equal(log.checkpointTs, 0n);
  }));

test("a log is encrypted with the task's key, or not written at all", () =>
  withLog(async (log) => {
    const key = { cipherType: EncryptionMethod.aes128Ctr, cipherKey: Buffer.alloc(16, 1) };
    for (const [securityConfig, shown] of [
      [{ masterKeyConfig: Buffer.alloc(0) }, /--master-key is not supported/],
      [{ plaintextDataKey: { ...key, cipherType: 5 } }, /method 5 is not supported/],
      [{ plaintextDataKey: { ...key, cipherType: 0 } }, /no encryption method/],
    ] as const) {
      await log.start({ securityConfig });
      await log.commit(0, rowKey(7n, "a"), long);
      await log.advance(1);
      assert.match(await log.errors(), shown);
      assert.deepEqual([...log.files.keys()], ["backupmeta"]);
      await log.delete("");
    }
    const startTs = await log.start({ securityConfig: { plaintextDataKey: key } });
    const commitTs = await log.commit(0, rowKey(7n, "a"), long);
    await log.advance();
    assert.ok([...log.files.values()].every((file) => !file.includes("secret")));
    await log.assertRestores(startTs, commitTs, key);
    await assert.rejects(log.assertRestores(startTs, commitTs), /is encrypted/);
    const wrong = { ...key, cipherKey: Buffer.alloc(16, 2) };
    await assert.rejects(log.assertRestores(startTs, commitTs, wrong), /cannot be decrypted/);
  }));

test("a subscriber gets a flush once it is durable, and an error when the store stops", () =>
  withLog(async (log) => {
    await log.start();
    const commitTs = await log.commit(0, rowKey(7n, "a"), "1");
    const { store } = log.node(0);
    const stream = store.logBackup?.SubscribeFlushEvent?.(new Channel(), new AbortController());
    const responses = (stream ?? assert.fail())[Symbol.asyncIterator]();
    assert.ok((await responses.next()).value.events[0].checkpoint > commitTs);
    assert.equal(log.chainNames.length, 1);
    await store.resign();
    await assert.rejects(responses.next(), { status: "unavailable" });
  }));
