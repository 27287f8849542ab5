// Checks the users' invariant: an image that the rules say to keep can be pulled, with its signatures.
// It sees only what a client sees, and runs while no user writes.

import type { Clock, Random } from "@sampan/env";
import type { Digest } from "@sampan/oci/model";
import type { Count } from "../count.ts";
import { pick } from "../workloads/artifacts/manifests.ts";
import { Client, type Route } from "./client.ts";
import type { Artifact, Image } from "./images.ts";
import type { Entry, Kept, Model } from "./model.ts";
import { siteNames } from "./rules.ts";

export interface CheckerParts {
  readonly clock: Clock;
  readonly model: Model;
  readonly operations: Count;
  problem(text: string): void;
}

/** A tag or a signature of an image that must be kept. */
interface Item {
  readonly kind: "tag" | "cosign signature" | "referrer signature";
  readonly image: Image;
  readonly artifact: Artifact;
  readonly reference: string;
  /** The manifest among whose referrers it must be listed. */
  readonly subject: Digest | null;
  readonly entry: Entry;
}

type Method = "GET" | "HEAD";

const pollMs = 500;
/** The time that replication has for a copy, after the users have stopped. */
const arrivalMsMax = 2 * 60_000;

export class Checker {
  readonly #parts: CheckerParts;

  constructor(parts: CheckerParts) {
    this.#parts = parts;
  }

  /** Waits until replication has delivered every tag and signature that is on its way. */
  async awaitArrivals(route: Route): Promise<void> {
    const { clock, model } = this.#parts;
    const client = new Client(clock, route, model.repository);
    const deadlineMs = clock.monotonic() + arrivalMsMax;
    for (const item of model.kept(route.site).flatMap(itemsOf)) {
      const path = `manifests/${item.reference}`;
      while (!item.entry.hasArrived) {
        item.entry.hasArrived = await client.serves("HEAD", path, item.artifact.digest);
        if (item.entry.hasArrived) break;
        if (clock.monotonic() > deadlineMs)
          return this.#report(route, "has not received", item, path);
        await clock.sleep(pollMs);
      }
    }
  }

  /** Reads manifests with HEAD, because a pull would change what the rules keep. */
  async inspect(route: Route): Promise<void> {
    for (const kept of this.#parts.model.kept(route.site)) await this.#check(route, "HEAD", kept);
  }

  /** Pulls each image by one of the routes to its site. This is the last step of a run. */
  async pull(routes: readonly Route[], random: Random): Promise<void> {
    for (const site of siteNames) {
      const toSite = routes.filter((route) => route.site === site);
      const pulls = this.#parts.model
        .kept(site)
        .map((kept) => this.#check(pick(random, toSite) as Route, "GET", kept));
      await Promise.all(pulls);
    }
  }

  async #check(route: Route, method: Method, kept: Kept): Promise<void> {
    const { clock, model, operations } = this.#parts;
    const client = new Client(clock, route, model.repository);
    for (const item of itemsOf(kept)) {
      const missing =
        (await client.fetchAll(method, item.reference, item.artifact)) ??
        (await findUnlisted(client, item));
      if (missing !== null) return this.#report(route, "has lost", item, missing);
      const what = item.kind === "tag" ? model.reasonFor(route.site, kept.image) : item.kind;
      operations.add(`checked at ${route.site}: ${what}`);
    }
  }

  #report({ name, site }: Route, verb: string, { kind, image }: Item, path: string): void {
    const { model, problem } = this.#parts;
    const reason = model.reasonFor(site, image) ?? "replicated";
    problem(`${name} ${verb} a ${kind} of ${model.repository} ${image.name} (${reason}): ${path}`);
  }
}

function itemsOf({ image, tags, signatures }: Kept): Item[] {
  const ofTags = [...tags].map(([reference, entry]): Item => {
    return { kind: "tag", image, artifact: image, reference, subject: null, entry };
  });
  const ofSignatures = [...signatures].map(([artifact, entry]): Item => {
    const { tag, digest, subject } = artifact;
    return tag === null
      ? { kind: "referrer signature", image, artifact, reference: digest, subject, entry }
      : { kind: "cosign signature", image, artifact, reference: tag, subject: null, entry };
  });
  return [...ofTags, ...ofSignatures];
}

/** Agents do not list referrers, and a proxy cache does so only on request. */
async function findUnlisted(client: Client, { subject, artifact }: Item): Promise<string | null> {
  if (subject === null || client.route.isCached) return null;
  const path = `referrers/${subject}`;
  const { status, body } = await client.send("GET", path);
  return status === 200 && body.includes(artifact.digest) ? null : path;
}
