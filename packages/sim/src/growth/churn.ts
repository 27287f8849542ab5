// The users' work. Each round creates objects under new names, and deletes those of the round before.

import { assert, type Env, trustedTime } from "@sampan/env";
import type { RepositoryName } from "@sampan/oci/model";
import {
  createSession,
  fillLimits,
  logPulls,
  tagInFullBucket,
} from "@sampan/registry/growth/testing";
import { createUser } from "@sampan/registry/meta";
import { Images } from "../features/images.ts";
import { retain, selectors } from "../features/install.ts";
import type { Host } from "./host.ts";

const daily = "0 0 0 * * *";

export class Churn {
  readonly #env: Env;
  readonly #host: Host;
  /** The API's paths of what the last round created. */
  #created: string[] = [];
  readonly #images: Images;
  readonly #readers: readonly string[];

  /** Each of the `readers` pulls every image, and each pull is a webhook delivery. */
  constructor(env: Env, host: Host, readers: number) {
    this.#readers = Array.from({ length: readers }, (_, at) => `reader-${at}`);
    this.#env = env;
    this.#host = host;
    // A constant draw gives every image the same shape, so that the content has a constant size.
    this.#images = new Images({ ...env.random, int: () => 0 });
  }

  async setUp(): Promise<void> {
    await fillLimits(this.#host.store, this.#host.blobs.sideFiles);
    await this.#addPolicies("library", 1);
    await this.#addReplication("lasting", "library/{app,branch-*}");
    const parameters = { delete_untagged: true };
    await this.#host.create("system/gc/schedule", {
      schedule: { type: "Custom", cron: daily },
      parameters,
    });
  }

  async round(round: number): Promise<void> {
    const host = this.#host;
    for (const path of this.#created) await host.api("DELETE", path);
    const id = String(round).padStart(5, "0");
    const project = `team-${id}`;
    const projectId = await host.create("projects", { project_name: project, storage_limit: 1e9 });
    await this.#addPolicies(project, projectId);
    const userId = await this.#addUser(`user-${id}`);
    await host.create(`projects/${project}/members`, {
      role_id: 2,
      member_user: { user_id: userId },
    });
    await this.#addRobot(project, id);
    const label = await host.create("labels", { name: `label-${id}`, scope: "g" });
    const build = tagInFullBucket("library/app", `build-${id}`);
    const release = tagInFullBucket("library/app", `release-${id}`);
    const branch = `library/branch-${id}`;
    this.#created = [
      ...(await this.#addReplication(`passing-${id}`, "library/branch-*")),
      `projects/library/repositories/app/artifacts/latest/tags/${build}`,
      `projects/library/repositories/branch-${id}`,
      `projects/${project}/repositories/app`,
      `projects/${project}`,
      `robots/${await this.#addRobot("library", id)}`,
      `users/${userId}`,
      `labels/${label}`,
    ];
    await this.#pushAndPull("library/app", ["latest", build, release]);
    await this.#pushAndPull(branch, [tagInFullBucket(branch, "head")]);
    await this.#pushAndPull(`${project}/app`, ["latest"]);
    await host.api("POST", "projects/library/repositories/app/artifacts/latest/labels", {
      id: label,
    });
    // This upload is never finished.
    await host.client(`${project}/app`).send("POST", "blobs/uploads/");
  }

  async #pushAndPull(repository: string, tags: readonly [string, ...string[]]): Promise<void> {
    const client = this.#host.client(repository);
    const image = this.#images.image("");
    for (const tag of tags) await client.push(image, tag);
    const signature = this.#images.signature(image.root, "referrer");
    await client.push(signature, signature.digest);
    assert((await client.fetchAll("GET", tags[0], image)) === null, "a new image can be pulled");
    // The client is anonymous, and the audit log has only the pulls of accounts.
    const pull = {
      type: "artifact.pulled",
      repository: repository as RepositoryName,
      digest: image.digest,
      tags: [],
      occurredMs: this.#env.clock.now(),
    } as const;
    const logged = await logPulls(
      this.#host.store,
      this.#readers.map((actor) => ({ ...pull, actor })),
    );
    assert(logged.ok, "the pulls are logged");
  }

  async #addPolicies(project: string, ref: number): Promise<void> {
    await this.#host.create(`projects/${project}/webhook/policies`, {
      name: "everything",
      enabled: true,
      event_types: ["PUSH_ARTIFACT", "PULL_ARTIFACT", "DELETE_ARTIFACT"],
      targets: [{ type: "http", address: "http://webhook" }],
    });
    await this.#host.create("retentions", {
      algorithm: "or",
      scope: { level: "project", ref },
      trigger: { kind: "Schedule", settings: { cron: daily } },
      rules: [retain("latestPushedK", 2, selectors("**", "**"))],
    });
  }

  /** Returns the paths of the policy and its endpoint. */
  async #addReplication(name: string, pattern: string): Promise<string[]> {
    const { create } = this.#host;
    const id = await create("registries", { name, type: "docker-registry", url: `http://${name}` });
    const policy = await create("replication/policies", {
      name,
      dest_registry: { id },
      filters: [{ type: "name", value: pattern }],
      trigger: { type: "event_based" },
      enabled: true,
      override: true,
      deletion: true,
    });
    return [`replication/policies/${policy}`, `registries/${id}`];
  }

  #addRobot(namespace: string, id: string): Promise<number> {
    const access = [{ resource: "repository", action: "pull" }];
    const permissions = [{ kind: "project", namespace, access }];
    return this.#host.create("robots", {
      name: `ci-${id}`,
      level: "project",
      duration: 3,
      permissions,
    });
  }

  /** The user logs in and never out. This skips the API, because hashing a password takes real time. */
  async #addUser(name: string): Promise<number> {
    const { store } = this.#host;
    const nowMs = this.#env.clock.now();
    const profile = { name, email: `${name}@example.com`, realName: name, comment: "" };
    const user = await createUser(store, {
      ...profile,
      admin: false,
      passwordHash: "none",
      actor: "admin",
      nowMs,
    });
    assert(user.ok, "each user has a new name");
    const session = { userId: user.value.id, stamp: "", createdMs: nowMs, usedMs: nowMs };
    const secret = Buffer.from(this.#env.random.bytes(32)).toString("base64url");
    const login = await createSession(store, {
      name: secret,
      session,
      user: name,
      idleMsMax: 3_600_000,
      time: trustedTime(this.#env.clock),
    });
    assert(login.ok, "the login succeeds");
    return user.value.id;
  }
}
