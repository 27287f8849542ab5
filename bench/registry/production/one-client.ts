// Counts what one push, one pull and a quiet second cost in requests to PostgreSQL and S3.

import { setTimeout as sleep } from "node:timers/promises";
import { median } from "../../harness/result.ts";
import { type Seen, works } from "./figures.ts";
import { claimsCheck, type Relay } from "./relays.ts";
import { type Balancer, newImage } from "./session.ts";
import { withoutDelays } from "./site.ts";

const pushesCount = 4;
const pullsCount = 4;
/** The time from the last push until the registries count as idle. */
const settleMs = 2_000;
const idleSeconds = 4;

/** Requests by kind. */
type Counts = ReadonlyMap<string, number>;

/** Counts are means. They include both registries' background work, except the periodic `claimsCheck`. */
export async function measureOneClient(balancer: Balancer, printsKinds: boolean): Promise<Seen> {
  const { urls, relays } = balancer.site;
  const project = await balancer.createProject({ hasQuota: true, repositories: 1 });
  const total = (title: string, counts: Counts): number => {
    if (printsKinds && relays !== null) console.error(`  ${title}: ${renderKinds(counts)}`);
    // Deletions list the claims too. Fewer than one listing for each operation are the periodic ones.
    const counted = [...counts].filter(([kind, count]) => kind !== claimsCheck || count >= 1);
    return counted.reduce((sum, [, count]) => sum + count, 0);
  };
  const image = newImage();
  const measurePushes = async (work: string, hops: boolean) => {
    const timesMs: number[] = [];
    const countSql = startCounting(relays?.sql);
    const countS3 = startCounting(relays?.s3);
    for (let index = 0; index < pushesCount; index += 1) {
      const startMs = performance.now();
      await balancer.session(project, 0, { hops }).push(newImage());
      timesMs.push(performance.now() - startMs);
    }
    const sql = total(`${work}, SQL`, countSql(pushesCount));
    // A registry may clean up after it has responded.
    await sleep(settleMs);
    return { ms: median(timesMs), sql, s3: total(`${work}, S3`, countS3(pushesCount)) };
  };
  // Each registry checks the robot's secret and compiles its code before the measurement.
  await withoutDelays(balancer.site, async () => {
    await balancer.session(project).push(image, "v1");
    for (const _ of urls.slice(1)) await balancer.session(project).push(newImage());
  });
  const push = await measurePushes(works.push, false);
  if (relays === null) return { pushMs: push.ms };

  const countIdle = startCounting(relays.sql);
  const idleFromMs = performance.now();
  await sleep(idleSeconds * 1000);
  const idleSql = total(`${works.idle}, SQL/s`, countIdle((performance.now() - idleFromMs) / 1000));

  const pull = () => balancer.session(project).pull(image, "v1");
  for (const _ of urls) await pull();
  const countSql = startCounting(relays.sql);
  const countS3 = startCounting(relays.s3);
  for (let index = 0; index < pullsCount; index += 1) await pull();
  const pullSql = total(`${works.pull}, SQL`, countSql(pullsCount));
  const pullS3 = total(`${works.pull}, S3`, countS3(pullsCount));

  const hopping = await measurePushes(works.hops, true);
  return {
    pushMs: push.ms,
    pushSql: push.sql,
    pushS3: push.s3,
    idleSql,
    pullSql,
    pullS3,
    hopsMs: hopping.ms,
    hopsSql: hopping.sql,
    hopsS3: hopping.s3,
  };
}

/** The returned function gives the requests since this call, divided by `divisor`. */
function startCounting(relay: Relay | undefined): (divisor: number) => Counts {
  const before = new Map(relay?.counts);
  return (divisor) =>
    new Map(
      [...(relay?.counts ?? [])].map(([kind, count]) => [
        kind,
        (count - (before.get(kind) ?? 0)) / divisor,
      ]),
    );
}

function renderKinds(counts: Counts): string {
  const kinds = [...counts].filter(([, count]) => count > 0).sort(([, a], [, b]) => b - a);
  return kinds.map(([kind, count]) => `${Number(count.toFixed(1))} ${kind}`).join(", ") || "none";
}
