// The users of an installation. They remember what it has acknowledged, and hold it to that.

import type { Env } from "@sampan/env";
import { Count } from "../count.ts";
import { type Image, Images } from "../features/images.ts";
import { listMissingEffects, readPushEvents } from "./effects.ts";
import type { Installation } from "./installation.ts";

/** Longer than the leases of a killed registry and the journal's delay. */
const waitMsMax = 150_000;

export class Users {
  readonly env: Env;
  readonly installation: Installation;
  readonly problems: string[];
  readonly operations = new Count();
  /** The tags that must exist, with all the effects of their pushes. */
  readonly tags = new Map<string, Image>();
  readonly #images: Images;
  /** When the push of each digest began. */
  readonly #startedMs = new Map<string, number>();
  /** The object that got each ID or event number. */
  readonly #owners = new Map<string, string>();

  constructor(env: Env, installation: Installation, problems: string[]) {
    this.env = env;
    this.installation = installation;
    this.problems = problems;
    this.#images = new Images(env.random);
  }

  newImage(): Image {
    return this.#images.image("v");
  }

  async push(): Promise<Image> {
    const image = this.newImage();
    this.#startedMs.set(image.digest, this.env.clock.now());
    await this.installation.client("any").push(image, image.name);
    this.tags.set(image.name, image);
    this.operations.add("push");
    return image;
  }

  /** Pushes an image, moves `latest` to it, and creates objects that have IDs. */
  async work(): Promise<Image> {
    const { installation, env } = this;
    const image = await this.push();
    const { name } = image;
    await installation.client("any").push(image, "latest");
    this.tags.set("latest", image);
    const objects = { projects: { project_name: name }, labels: { name, scope: "g" } };
    for (const [path, json] of Object.entries(objects)) {
      this.#noteOwner(`${path}/${await installation.create(path, json)}`, name);
    }
    await env.clock.sleep(env.random.int(1_500));
    return image;
  }

  async checkEventNumbers(): Promise<void> {
    for (const [number, digest] of await readPushEvents(this.installation)) {
      this.#noteOwner(`event number ${number}`, digest);
    }
  }

  async awaitEffects(): Promise<void> {
    await this.awaitNone(() => listMissingEffects(this.installation, this.tags, this.#startedMs));
    await this.checkEventNumbers();
  }

  async awaitFinding(check: string, isExpected: boolean): Promise<void> {
    const problem = `the finding ${check} is ${isExpected ? "missing" : "raised without cause"}`;
    await this.awaitNone(async () =>
      (await this.installation.hasFinding(check)) === isExpected ? [] : [problem],
    );
  }

  /** Reports the problems that do not go away in time. A run that has failed waits no longer. */
  async awaitNone(listProblems: () => Promise<readonly string[]>): Promise<void> {
    const { clock } = this.env;
    const giveUpMs = clock.monotonic() + (this.problems.length === 0 ? waitMsMax : 0);
    let problems = await listProblems();
    for (let pauseMs = 2_000; problems.length > 0 && clock.monotonic() < giveUpMs; pauseMs *= 1.5) {
      await clock.sleep(pauseMs);
      problems = await listProblems();
    }
    this.problems.push(...problems);
  }

  #noteOwner(id: string, owner: string): void {
    if ((this.#owners.get(id) ?? owner) !== owner) this.problems.push(`${id} was given out twice`);
    this.#owners.set(id, owner);
  }
}
