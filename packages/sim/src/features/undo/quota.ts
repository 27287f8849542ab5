// An operator who puts a repository back to a time, in a project whose quota holds the old images or the
// new ones, but not both. Whatever happens to the job, one of the two sets can be pulled afterwards.

import type { Env } from "@sampan/env";
import type { ApiRestoreJob } from "@sampan/registry/schema";
import { pick } from "../../workloads/artifacts/manifests.ts";
import { Client, type Route } from "../client.ts";
import type { Image } from "../images.ts";
import { Admin, jsonOf } from "./admin.ts";
import type { UndoParts } from "./checks.ts";

const project = "tight";
const roomyBytes = 1_000_000;
const events = ["nothing", "nothing", "a lower quota", "a stop", "a purge"] as const;

export class QuotaWorkload {
  readonly #env: Env;
  readonly #parts: UndoParts;
  readonly #admin: Admin;
  readonly #route: Route;
  #rounds = 0;

  /** The project is at `production`, because `build` replicates all of its projects. */
  constructor(env: Env, parts: UndoParts) {
    const { sites, direct } = parts.topology;
    this.#env = env;
    this.#parts = parts;
    this.#admin = new Admin(env.clock, sites.production);
    this.#route = {
      ...direct.production,
      send: (method, path, asked) =>
        sites.production.request(method, `/v2/${project}/${path}`, asked),
    };
  }

  async work(durationMs: number): Promise<void> {
    const { clock, random } = this.#env;
    const admin = this.#admin;
    const repository = `app${++this.#rounds}`;
    const client = new Client(clock, this.#route, repository);
    await clock.sleep((random.fraction() * durationMs) / 2);
    const settings = { storage_limit: roomyBytes, metadata: { trash_retention: "1d" } };
    await admin.send("POST", "projects", { project_name: project, ...settings }, [409]);
    const { project_id: id } = await admin.get<{ project_id: number }>(`projects/${project}`);
    const setLimit = (storage: number) => admin.send("PUT", `quotas/${id}`, { hard: { storage } });
    const readUsage = async () =>
      (await admin.get<{ used: { storage: number } }>(`quotas/${id}`)).used.storage;

    await setLimit(roomyBytes);
    const old = await this.#release(client);
    const oldBytes = await readUsage();
    await clock.sleep(2);
    const at = new Date(clock.now()).toISOString();
    await clock.sleep(2);
    for (const { digest } of old) await client.send("DELETE", `manifests/${digest}`);
    const newer = await this.#release(client);
    const hardBytes = Math.max(oldBytes, await readUsage());
    await setLimit(hardBytes);

    const event = pick(random, events);
    const request = { repository: `${project}/${repository}`, at };
    const started = jsonOf<ApiRestoreJob>(await admin.send("POST", "restores", request));
    await clock.sleep(random.int(2) * random.fraction() * 30);
    if (event === "a lower quota") await setLimit(oldBytes - 1);
    if (event === "a stop") await admin.send("POST", `restores/${started.id}/stop`);
    if (event === "a purge") await this.#purge();
    const job = (await admin.awaitRestores(project))?.find((each) => each.id === started.id);

    const [hasOld, hasNewer] = [await servesAll(client, old), await servesAll(client, newer)];
    const { problem, operations } = this.#parts;
    const name = `the restore of ${request.repository}, after ${event},`;
    if (job === undefined) problem(`${name} does not finish`);
    else if (!hasOld && !hasNewer) problem(`${name} left neither the old nor the new images`);
    else if (event === "nothing" && job.problems.some((each) => each.problem?.includes("quota")))
      problem(`${name} failed although its result fits the quota`);
    else if (job.status === "Success" && event === "nothing" && (!hasOld || hasNewer))
      problem(`${name} succeeded, but did not exchange the images`);
    operations.add(`undo: go back within a quota, after ${event}: ${job?.status}`);

    await admin.send("DELETE", `projects/${project}/repositories/${repository}`, undefined, [404]);
    await this.#purge();
  }

  async #release(client: Client): Promise<Image[]> {
    const images = [this.#parts.images.image("q"), this.#parts.images.image("q")];
    for (const image of images) await client.push(image, image.name);
    return images;
  }

  async #purge(): Promise<void> {
    await this.#admin.send("DELETE", `projects/${project}/trash?all=true`, undefined, [404]);
  }
}

async function servesAll(client: Client, images: readonly Image[]): Promise<boolean> {
  for (const image of images) {
    if ((await client.fetchAll("HEAD", image.name, image)) !== null) return false;
  }
  return true;
}
