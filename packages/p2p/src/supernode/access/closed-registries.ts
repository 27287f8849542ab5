// Notifies the agents when a registry or an image closes to anonymous clients. Otherwise a node that
// has handled no refusal itself would serve the formerly public images to any client in the next outage.
//
// Only the registry's own answer causes a notice, so that no agent can erase the records of other nodes.

import { type Env, errorMessage, type Result } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import type { PrivateContent } from "../../source/private-content.ts";
import {
  type ImageName,
  imageKey,
  type PublicContent,
  recordsMax,
} from "../../source/public-content.ts";
import { isDefinite, isDenial, isLoginRequired } from "../../source/refusals.ts";
import { isLoopbackName, type Repository, upstreamHost } from "../../source/registry-location.ts";
import type {
  Caller,
  FoundManifest,
  ManifestRequest,
  Refusal,
  Source,
} from "../../source/source.ts";
import type { Link } from "../../wire/link.ts";
import type { Message, MessageOf } from "../../wire/messages.ts";
import { MovedTags } from "./moved-tags.ts";
import { PublicProbes } from "./public-probes.ts";
import { Suspensions } from "./suspensions.ts";
import { probeRoundMs } from "./sweep.ts";

type Notice = MessageOf<"login-required"> | MessageOf<"image-closed">;

/** Beyond this, an agent that connects gets no notice of the oldest registry. */
const registriesMax = 64;
/** Every agent passes on another supernode's notice. The registry is asked once in this time. */
const checkedMs = 10_000;

export interface ClosedRegistriesDeps {
  readonly source: Source;
  readonly publicContent?: PublicContent | undefined;
  readonly privateContent?: PrivateContent | undefined;
  readonly agents: Iterable<Link>;
}

export class ClosedRegistries {
  /** The source whose responses show what is closed. */
  readonly source: Source;
  readonly #env: Env;
  readonly #deps: ClosedRegistriesDeps;
  readonly #stopped: AbortSignal;
  readonly #probes: PublicProbes;
  readonly #suspensions: Suspensions;
  readonly #tags: MovedTags;
  readonly #checked: BoundedCache<string, true>;
  readonly #registries = new BoundedCache<string, Notice>({ max: registriesMax });
  /** The monotonic time at which each image was found closed. */
  readonly #images = new BoundedCache<string, number>({ max: recordsMax });

  /** `stopped` aborts when the supernode stops. */
  constructor(env: Env, deps: ClosedRegistriesDeps, stopped: AbortSignal) {
    this.#env = env;
    this.#deps = deps;
    this.#stopped = stopped;
    this.#checked = new BoundedCache({ max: registriesMax, clock: env.clock, ttlMs: checkedMs });
    const { publicContent, source } = deps;
    const agentsOf = (registry: string): Link[] =>
      [...deps.agents].filter((link) => isSameRegistry(link, registry));
    this.#suspensions = new Suspensions(env, { publicContent, agentsOf });
    this.#tags = new MovedTags(env, { ...deps, agentsOf }, stopped);
    this.#probes = new PublicProbes(
      env,
      {
        source,
        onServed: (image) => this.#reopen(image),
        onClosed: (image) => this.#closeImage(image),
        onGone: (image) => this.#suspensions.suspend(image),
        onLoginRequired: (of) => this.#closeRegistry(of),
      },
      stopped,
    );
    const observed: Partial<Source> = {
      find: async (wanted, signal, wholeBytes) => {
        const answer = await source.find(wanted, signal, wholeBytes);
        if (!answer.ok) this.#noteRefusal(wanted, answer.error);
        else if (wanted.credential === "" && !answer.value.isRecalled)
          this.#reopen({ ...wanted, isBlob: true });
        return answer;
      },
      manifest: async (wanted, signal) => {
        // A refusal deletes the record of the tag.
        const digest = publicContent?.digestOfTag(wanted, wanted.reference) ?? wanted.reference;
        const answer = await this.#tags.manifest(wanted, signal);
        if (!answer.ok && isDefinite(answer.error) && !isDenial(answer.error))
          this.#probes.suspectImage({ ...wanted, digest, isBlob: false });
        this.#noteManifest(wanted, answer);
        return answer;
      },
    };
    // Unlike a copy, this follows a method that the caller replaces later.
    this.source = new Proxy(source, {
      get: (_, name: keyof Source) => observed[name] ?? source[name],
    });
  }

  /** Returns true if the registry is known to have turned off anonymous access. */
  has(registry: string): boolean {
    return this.#registries.has(upstreamHost(registry, []));
  }

  /** Sends the notices of registries to an agent that has connected. */
  send(link: Link): void {
    for (const [, notice] of this.#registries.entries()) notify(link, notice);
  }

  /** Reports tags on a link to another supernode, until it closes. */
  reportTags(sibling: Link): void {
    void this.#tags.reportTo(sibling);
  }

  /** Handles another node's message. Returns false if it is not about the records for an outage. */
  take(link: Link, message: Message): boolean {
    if (message.type === "login-required") this.#checkRegistry(message);
    else if (message.type === "image-closed") this.#probes.suspect(message);
    else if (message.type === "image-public") this.#takeReport(link, message);
    else if (message.type === "tag-resolved") {
      if (isSameRegistry(link, message.registry)) this.#tags.takeReport(link, message);
    } else if (message.type === "image-suspended") {
      if (this.#suspensions.takeReport(message)) this.#probes.suspectImage(message);
    } else return false;
    return true;
  }

  async run(): Promise<void> {
    while (await sleepUnlessAborted(this.#env.clock, probeRoundMs, this.#stopped)) {
      for (const each of this.#deps.publicContent?.imagesAndChildren() ?? [])
        this.#probes.watch(each);
      this.#probes.beginRound();
      this.#tags.beginRound();
    }
  }

  /** An agent that has missed a notice gets it now, even if the registry is down. */
  #takeReport(link: Link, report: MessageOf<"image-public">): void {
    const { agoMs, digest, isBlob, registry, repository } = report;
    if (!isSameRegistry(link, registry)) return;
    const closedAt = this.#images.get(imageKey(report));
    if (closedAt !== undefined && this.#env.clock.monotonic() - agoMs <= closedAt)
      notify(link, { type: "image-closed", registry, repository, digest, isBlob });
    else this.#probes.watch(report);
    this.#suspensions.remind(link, report);
  }

  #noteManifest(wanted: ManifestRequest, answer: Result<FoundManifest, Refusal>): void {
    if (!answer.ok) this.#noteRefusal(wanted, answer.error);
    else if (answer.value.isLoginRequired) {
      if (!this.has(wanted.registry)) this.#closeRegistry(wanted);
    } else if (wanted.credential === "" && answer.value.pull !== "recalled") {
      const image = { ...wanted, digest: answer.value.digest, isBlob: false, agoMs: 0 };
      this.#reopen(image);
      this.#probes.watch(image);
    }
  }

  /** Some registries deny a missing tag of a public repository, so a probe has to confirm a denial. */
  #noteRefusal(caller: Caller, refusal: Refusal): void {
    if (isLoginRequired(refusal) && !this.has(caller.registry)) this.#closeRegistry(caller);
    else if (caller.credential === "" && isDenial(refusal)) this.#probes.suspect(caller);
  }

  #reopen(of: ImageName): void {
    this.#registries.delete(upstreamHost(of.registry, []));
    this.#images.delete(imageKey(of));
    this.#suspensions.resume(of);
  }

  #closeRegistry({ registry, repository }: Repository): void {
    const notice = { type: "login-required", registry, repository } as const;
    const host = upstreamHost(registry, []);
    this.#registries.set(host, notice);
    this.#probes.forgetRegistry(host);
    this.#deps.publicContent?.removeRegistry(notice);
    for (const link of this.#deps.agents) notify(link, notice);
  }

  #closeImage({ digest, isBlob, registry, repository }: ImageName): void {
    const notice = { type: "image-closed", registry, repository, digest, isBlob } as const;
    this.#env.log.info("an image no longer counts as public", { registry, repository, digest });
    this.#images.set(imageKey(notice), this.#env.clock.monotonic());
    this.#deps.publicContent?.removeImage(notice);
    for (const link of this.#deps.agents) notify(link, notice);
  }

  #checkRegistry({ registry, repository }: Repository): void {
    if (this.has(registry) || this.#checked.has(registry)) return;
    this.#checked.set(registry, true);
    const probe = { credential: "", reference: "latest", accept: "", head: true, isPreheat: true };
    this.source
      .manifest({ registry, repository, ...probe }, this.#stopped)
      .catch((error: unknown) => {
        this.#env.log.debug("cannot check for anonymous access", {
          registry,
          error: errorMessage(error),
        });
      });
  }
}

function notify(link: Link, notice: Notice): void {
  if (isSameRegistry(link, notice.registry)) link.send(notice);
}

/** On another machine, a loopback name means another registry. */
function isSameRegistry({ hello }: Link, registry: string): boolean {
  return !isLoopbackName(registry) || isLoopbackName(hello.address);
}
