// Two registries share PostgreSQL and S3. During a start, a reconnection and a failover, calls of one
// of them fail. Both must then serve, in the epoch that they would have had without the failures.
//
// The short run fails the first call of every kind in one round. With SAMPAN_TEST_FAIL_EACH=INCIDENT-FAULT,
// each further round fails a single call: the first, then the second, and so on until none is left.
// INCIDENT-FAULT:FROM:TO searches only that range of calls. Run the file with `node` to see each round.

import { deepEqual, equal, ok } from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { openPostgresStore } from "@sampan/kv/postgres";
import { readEpoch } from "@sampan/registry/recovery/testing";
import { eventually } from "../harness/wait.ts";
import { findWeed, startSeaweedFs } from "../s3/seaweedfs.ts";
import { startDatabase } from "./database.ts";
import {
  type Choose,
  callsMax,
  type Fault,
  faults,
  type Incident,
  incidents,
  relayPostgres,
  relayS3,
} from "./failing-relays.ts";
import { startRegistry } from "./registry-client.ts";
import { newFolder } from "./registry-process.ts";

const skip = process.env["SAMPAN_TEST_POSTGRES"] !== "1" && "needs npm run postgres";
const [searched, from = 0, to = callsMax] = process.env["SAMPAN_TEST_FAIL_EACH"]?.split(":") ?? [];
const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
/** The findings that would show a failure that was taken for a fact. */
const verdicts = /^(store-lost-commits|store-unstable|content-damaged|blob-store-empty)$/;

test("two registries settle whichever call fails", { skip }, async (t) => {
  const weed = await findWeed();
  if (weed === null) return t.skip("neither weed nor micromamba is installed");
  const { runRound, database } = await startSite(t, weed);
  for (const incident of incidents) {
    for (const fault of faults) {
      if (searched !== undefined && searched !== `${incident}-${fault}`) continue;
      await t.test(`${fault} calls during a ${incident}`, async (part) => {
        const failed = await runRound(incident, firstOfEachKind(fault));
        ok(
          failed.some((kind) => kind.includes("pg_walfile_name")),
          failed.join("\n"),
        );
        ok(
          failed.some((kind) => kind.includes("sampan.epochs")),
          failed.join("\n"),
        );
        part.diagnostic(`failed ${failed.length} calls together`);
        for (let call = Number(from); searched !== undefined && call < Number(to); call += 1) {
          const [kind] = await runRound(incident, onlyCall(call, fault));
          if (kind === undefined) break;
          console.log(`settled after call ${call}: ${kind}`);
        }
      });
    }
  }
  if (searched !== undefined && searched !== "outages") return;

  // The check for lost commits pins the server, and then reads the files in `sampan.epochs/`.
  for (const [when, queries] of [
    ["during", 1],
    ["after", 6],
  ] as const) {
    await t.test(`the database restarts ${when} a start's check for lost commits`, async () => {
      let left = Number.POSITIVE_INFINITY;
      let restart: Promise<void> | undefined;
      let isDown = false;
      await runRound("start", ([kind = ""]) => {
        if (kind.includes("sampan.epochs")) left = Math.min(left, queries);
        if (/^[A-Z]+ \//.test(kind) || kind === "log in") return null;
        if (--left === 0) {
          isDown = true;
          restart = database.restart(() => {
            isDown = false;
          });
        }
        return isDown ? "refused" : null;
      });
      ok(restart !== undefined, "the database was not restarted");
      await restart;
    });
  }

  await t.test("S3 fails during a start for longer than a request is retried", async () => {
    const attemptsOfRequest = 7;
    const outages = [/^GET .*sampan\.json/, /^PUT .*sampan\.claims/];
    const left = outages.flatMap((call) => Array<RegExp>(attemptsOfRequest).fill(call));
    await runRound("start", ([kind = ""]) =>
      left[0]?.test(kind) && left.shift() ? "unanswered" : null,
    );
    deepEqual(left, []);
  });
});

function firstOfEachKind(fault: Fault): Choose {
  const seen = new Set<string>();
  return (kinds) => {
    const before = seen.size;
    for (const kind of kinds) seen.add(kind);
    return seen.size > before ? fault : null;
  };
}

function onlyCall(index: number, fault: Fault): Choose {
  let calls = 0;
  return () => (calls++ === index ? fault : null);
}

/** `runRound` runs and checks one round, and returns the calls that it failed. */
async function startSite(t: TestContext, weed: string) {
  const database = await startDatabase(t);
  const { place, stop } = await startSeaweedFs(weed, newFolder());
  t.after(stop);
  const url = `${database.url}?sslmode=disable`;
  const direct = {
    SAMPAN_STORE: url,
    SAMPAN_STORE_WAIT: "2m",
    SAMPAN_BLOBS: `s3://${place.bucket}/site`,
    SAMPAN_S3_ENDPOINT: place.endpoint ?? "",
    SAMPAN_S3_ACCESS_KEY: place.credentials?.accessKeyId ?? "",
    SAMPAN_S3_SECRET_KEY: place.credentials?.secretAccessKey ?? "",
  };
  let armed: Choose | null = null;
  let failed: string[] = [];
  const choose: Choose = (kinds) => {
    const fault = armed?.(kinds) ?? null;
    if (fault !== null) failed.push(kinds.join(", "));
    return fault;
  };
  async function through(relay: typeof relayS3, address: string): Promise<string> {
    const { port } = new URL(address);
    return address.replace(`:${port}`, `:${await relay(t, Number(port), choose)}`);
  }
  const relayed = {
    ...direct,
    SAMPAN_STORE: await through(relayPostgres, url),
    SAMPAN_S3_ENDPOINT: await through(relayS3, direct.SAMPAN_S3_ENDPOINT),
  };
  let healthy = await startRegistry(t, direct);
  let victim = await startRegistry(t, relayed);
  let failovers = 0;

  async function cause(incident: Incident, arm: () => void): Promise<void> {
    if (incident === "start") {
      await victim.stop();
      arm();
      victim = await startRegistry(t, relayed);
    } else if (incident === "reconnection") await database.restart(arm);
    else {
      failovers += 1;
      // New processes keep the rounds below the rate limit of epochs.
      if (failovers % 6 === 0) {
        await Promise.all([healthy.stop(), victim.stop()]);
        [healthy, victim] = await Promise.all([
          startRegistry(t, direct),
          startRegistry(t, relayed),
        ]);
      }
      await database.failOver(await database.addStandby(), "stop", arm);
    }
  }

  let epoch = await storedEpoch(url);
  const runRound = async (incident: Incident, plan: Choose): Promise<string[]> => {
    failed = [];
    try {
      await cause(incident, () => {
        armed = plan;
      });
      const first = await victim.push("first");
      armed = null;
      const second = await healthy.push("second");
      for (const registry of [victim, healthy]) {
        await eventually("both tags", async () =>
          deepEqual(
            [await registry.resolve("first"), await registry.resolve("second")],
            [first, second],
          ),
        );
        await registry.ready();
        deepEqual(
          (await registry.findings()).filter((check) => verdicts.test(check)),
          [],
        );
      }
      const before = epoch.id;
      epoch = await storedEpoch(url);
      equal(incident === "failover" ? epoch.earlier?.[0] : epoch.id, before, "the epoch is wrong");
      return failed;
    } catch (error) {
      throw new Error(`${error}\nafter failing:\n${failed.join("\n")}\n${victim.log()}`, {
        cause: error,
      });
    } finally {
      armed = null;
    }
  };
  return { runRound, database };
}

async function storedEpoch(url: string) {
  const store = await openPostgresStore(env, { url });
  try {
    const snapshot = await store.snapshot();
    return await readEpoch(snapshot).finally(() => snapshot.release());
  } finally {
    await store.close();
  }
}
