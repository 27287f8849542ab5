// Counts what one push, one pull and a quiet second cost in requests to PostgreSQL and S3.

import { setTimeout as sleep } from "node:timers/promises";
import { median } from "../../harness/result.ts";
import { type Seen, works } from "./figures.ts";
import type { Relay } from "./relays.ts";
import { type Balancer, newImage } from "./session.ts";

const pushesCount = 6;
const pullsCount = 4;
/** The time from the last push until the registries count as idle. */
const settleMs = 3_000;
const idleSeconds = 5;

/** Requests by kind. */
type Counts = ReadonlyMap<string, number>;

/** Counts are means, and include the background work of both registries. */
export async function measureOneClient(balancer: Balancer, printsKinds: boolean): Promise<Seen> {
  const { urls, relays } = balancer.site;
  const session = balancer.session(
    await balancer.createProject({ hasQuota: true, repositories: 1 }),
  );
  const timesMs: number[] = [];
  const image = newImage();
  // A push and a pull have an odd number of requests, so each registry gets every step once.
  for (const _ of urls) await session.push(newImage());
  const pushSql = startCounting(relays?.sql);
  const pushS3 = startCounting(relays?.s3);
  for (let index = 1; index <= pushesCount; index += 1) {
    const startMs = performance.now();
    await session.push(index === pushesCount ? image : newImage(), `v${index}`);
    timesMs.push(performance.now() - startMs);
  }
  const pushMs = median(timesMs);
  if (relays === null) return { pushMs };
  const total = (title: string, counts: Counts): number => {
    if (printsKinds) console.error(`  ${title}: ${renderKinds(counts)}`);
    return [...counts.values()].reduce((sum, count) => sum + count, 0);
  };
  const seen: Seen = { pushMs, pushSql: total(`${works.push}, SQL`, pushSql(pushesCount)) };
  await sleep(settleMs);
  // A registry may clean up after it has responded.
  seen.pushS3 = total(`${works.push}, S3`, pushS3(pushesCount));

  const idleSql = startCounting(relays.sql);
  const idleFromMs = performance.now();
  await sleep(idleSeconds * 1000);
  seen.idleSql = total(`${works.idle}, SQL/s`, idleSql((performance.now() - idleFromMs) / 1000));

  for (const _ of urls) await session.pull(image, `v${pushesCount}`);
  const pullSql = startCounting(relays.sql);
  const pullS3 = startCounting(relays.s3);
  for (let index = 0; index < pullsCount; index += 1) await session.pull(image, `v${pushesCount}`);
  seen.pullSql = total(`${works.pull}, SQL`, pullSql(pullsCount));
  seen.pullS3 = total(`${works.pull}, S3`, pullS3(pullsCount));
  return seen;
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
