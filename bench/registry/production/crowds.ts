// Many clients at once, each as fast as the registries respond.

import { percentileOf } from "../../harness/steady-load.ts";
import { eachAtOnce } from "../requests.ts";
import { pullersCount, pushersCount, type Seen, tagsCount, works } from "./figures.ts";
import { type Balancer, newImage } from "./session.ts";
import { type Site, withoutDelays } from "./site.ts";

const repositories = 10;
const tagsPerImage = 10;
const preparingAtOnce = 32;

export interface Timing {
  /** How long clients start new pushes or pulls. */
  readonly seconds: number;
  /** Repeats `round` before a measurement. */
  warmUp(work: string, round: () => Promise<unknown>): Promise<void>;
}

export async function measurePushes(balancer: Balancer, timing: Timing): Promise<Seen> {
  const measure = async (work: string, hasQuota: boolean) => {
    const project = await balancer.createProject({ hasQuota, repositories });
    const push = (index: number) => balancer.session(project, index).push(newImage());
    await timing.warmUp(work, () => eachAtOnce(repositories, repositories, push));
    return load(balancer, { work, clients: pushersCount, seconds: timing.seconds }, push);
  };
  const plain = await measure(works.crowd, false);
  const limited = await measure(works.quota, true);
  return {
    crowdRate: plain.perSecond,
    crowdMs: plain.p50Ms,
    crowdCpu: plain.cpuMs,
    crowdS3: plain.s3Requests * 100,
    quotaRate: limited.perSecond,
    quotaMs: limited.p50Ms,
    quotaCpu: limited.cpuMs,
    quotaS3: limited.s3Requests * 100,
    quotaShare: limited.perSecond / plain.perSecond,
  };
}

export async function measurePulls(balancer: Balancer, timing: Timing): Promise<Seen> {
  const project = await balancer.createProject({ hasQuota: false, repositories });
  const images = Array.from({ length: tagsCount / tagsPerImage }, () => newImage());
  const tagged = (index: number) => {
    const at = index % images.length;
    const image = images[at];
    if (image === undefined) throw new Error(`there is no image ${at}`);
    return { session: balancer.session(project, at), image, tag: `v${index % tagsCount}` };
  };
  await withoutDelays(balancer.site, () =>
    eachAtOnce(images.length, preparingAtOnce, async (at) => {
      const { session, image, tag } = tagged(at);
      await session.push(image, tag);
      const headers = await session.token("pull,push");
      for (let index = at + images.length; index < tagsCount; index += images.length) {
        await session.putManifest(headers, image, tagged(index).tag);
      }
    }),
  );
  let pulls = 0;
  const pull = () => {
    const { session, image, tag } = tagged(pulls++);
    return session.pull(image, tag);
  };
  await timing.warmUp(works.tags, () => eachAtOnce(pullersCount, pullersCount, pull));
  const shape = { work: works.tags, clients: pullersCount, seconds: timing.seconds };
  const { perSecond, p99Ms, cpuMs } = await load(balancer, shape, pull);
  return { tagsRate: perSecond, tagsMs: p99Ms, tagsCpu: cpuMs };
}

/** The rate covers the time until the last client has finished. Failures do not count towards it. */
async function load(
  balancer: Balancer,
  { work, clients, seconds }: { work: string; clients: number; seconds: number },
  once: (client: number) => Promise<void>,
): Promise<{ perSecond: number; p50Ms: number; p99Ms: number; cpuMs: number; s3Requests: number }> {
  const { site, busyCount: busyBefore } = balancer;
  const timesMs: number[] = [];
  const failures: unknown[] = [];
  const cpuBefore = site.cpuSeconds();
  const s3Before = s3RequestsOf(site);
  const startMs = performance.now();
  await eachAtOnce(clients, clients, async (client) => {
    while (performance.now() < startMs + seconds * 1000) {
      const beforeMs = performance.now();
      await once(client).then(
        () => timesMs.push(performance.now() - beforeMs),
        (error: unknown) => failures.push(error),
      );
    }
  });
  const retries = balancer.busyCount - busyBefore;
  console.error(`  ${work}: ${timesMs.length} done, ${retries} requests retried`);
  if (timesMs.length === 0) throw failures[0];
  if (failures.length > 0)
    console.error(`  ${failures.length} FAILED, the first with ${failures[0]}`);
  return {
    perSecond: (timesMs.length * 1000) / (performance.now() - startMs),
    p50Ms: percentileOf(timesMs, 50),
    p99Ms: percentileOf(timesMs, 99),
    cpuMs: ((site.cpuSeconds() - cpuBefore) * 1000) / timesMs.length,
    s3Requests: (s3RequestsOf(site) - s3Before) / timesMs.length,
  };
}

/** Includes background work, such as the journal. Returns NaN for a site without relays. */
function s3RequestsOf({ relays }: Site): number {
  if (relays === null) return Number.NaN;
  return [...relays.s3.counts.values()].reduce((sum, count) => sum + count, 0);
}
