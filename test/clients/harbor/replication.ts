// Replication and proxy caches between Harbor and Sampan, run by each of the two.

import { equal } from "node:assert/strict";
import {
  buildArtifact,
  buildImage,
  content,
  randomImage,
  randomIndex,
  seededRandom,
} from "@sampan/oci/testing";
import { eventually } from "../../harness/wait.ts";
import type { Check } from "../client.ts";
import {
  createProject,
  expectRelease,
  pushRelease,
  type Release,
  waitForDigest,
  waitForImage,
} from "../replication/fixture.ts";
import type { PolicyOptions } from "../replication/management-client.ts";
import { type Server, type Site, startSampan, uniqueName } from "./servers.ts";

interface Link {
  /** The server that has the policies and the proxy cache. */
  readonly local: Server;
  readonly remote: Server;
  readonly endpoint: number;
}

// Harbor keeps the blobs of earlier runs, and would not transfer them again.
const random = seededRandom(Date.now() % 2 ** 31);
const shape = { layers: 2, layerBytes: 2000 };

export async function replicationChecks(site: Site): Promise<Check[]> {
  const sampan = await startSampan(site, "Sampan");
  // Replication must follow events that the audit log leaves out.
  await sampan.api.send("PUT", "/configurations", {
    disabled_audit_log_event_types: "create_artifact,delete_artifact,delete_tag",
  });
  const checks: Check[] = [];
  for (const [local, remote] of [
    [site.harbor, sampan],
    [sampan, site.harbor],
  ] as const) {
    const endpoint = await local.api.addEndpoint({
      ...remote,
      name: uniqueName("peer"),
      type: "harbor",
    });
    const add = (does: string, run: (link: Link) => Promise<void>) =>
      checks.push({
        name: `${local.name} ${does} ${remote.name}`,
        run: () => run({ local, remote, endpoint }),
      });
    add("pushes a signed index to", (link) => copy(link, "push"));
    add("pulls a signed index from", (link) => copy(link, "pull"));
    add("sends pushes, moved tags and deletions to", followEvents);
    add("caches a private project of", cache);
  }
  return checks;
}

/** An index with an SBOM as its referrer, and a cosign signature under a tag. */
export function signedRelease(): Release {
  const index = randomIndex(random, 2, shape);
  const payload = (type: string) =>
    content(type, Buffer.from(JSON.stringify({ type, signs: index.manifest.digest })));
  const layer = payload("application/vnd.dev.cosign.simplesigning.v1+json");
  return {
    index,
    sbom: buildArtifact("application/spdx+json", payload("application/spdx+json"), index.manifest),
    signature: buildImage([{ ...layer, diffId: layer.digest }]),
  };
}

async function addPolicy(link: Link, options: Pick<PolicyOptions, "direction" | "trigger">) {
  const { local, remote, endpoint } = link;
  const name = uniqueName("r");
  await createProject(name, options.direction === "push" ? local : remote);
  const policy = await local.api.addPolicy({
    name,
    endpoint,
    repositories: `${name}/**`,
    ...options,
  });
  return { project: name, policy };
}

async function copy(link: Link, direction: "push" | "pull"): Promise<void> {
  const { local, remote } = link;
  const [from, to] = direction === "push" ? [local, remote] : [remote, local];
  const { project, policy } = await addPolicy(link, { direction, trigger: "manual" });
  const release = signedRelease();
  // The second run finds the first repository complete, and can mount its blobs.
  for (const repository of [`${project}/team/app`, `${project}/copy`]) {
    await pushRelease(from, repository, release);
    await local.api.replicate(policy);
    await expectRelease(to, repository, release);
  }
  const { metadata } = await to.api.read<{ metadata: { public: string } }>(`/projects/${project}`);
  equal(metadata.public, "false");
}

async function followEvents(link: Link): Promise<void> {
  const { local, remote } = link;
  const { project } = await addPolicy(link, { direction: "push", trigger: "event_based" });
  const repository = `${project}/team/app`;
  const artifacts = `/projects/${project}/repositories/team%252Fapp/artifacts`;
  const [first, second] = [randomImage(random, shape), randomImage(random, shape)];
  for (const [tag, image] of [
    ["latest", first],
    ["latest", second],
    ["extra", second],
  ] as const) {
    await local.registry.push(repository, image, tag);
    await waitForImage(remote, `${repository}:${tag}`, image);
  }
  const release = signedRelease();
  await pushRelease(local, repository, release);
  await eventually("the copy", () => expectRelease(remote, repository, release));

  await local.api.send("DELETE", `${artifacts}/extra/tags/extra`);
  await waitForDigest(remote, `${repository}:extra`, null);
  await remote.registry.expectImage(repository, "latest", second);
  await local.api.send("DELETE", `${artifacts}/${second.manifest.digest}`);
  await waitForDigest(remote, `${repository}:latest`, null);
  await expectRelease(remote, repository, release);
  await local.api.send("DELETE", `${artifacts}/v1`);
  await waitForDigest(remote, `${repository}:v1`, null);
  if (local.name === "Harbor") return;
  // Harbor refuses to delete a child before its index, which must not leave the policy failing.
  await eventually("the deletion", async () => {
    equal(await remote.registry.resolve(repository, release.index.manifest.digest), null);
    const statuses =
      await local.api.read<{ name: string; pending: number }[]>("/replication/status");
    equal(statuses.find(({ name }) => name === project)?.pending, 0);
  });
}

async function cache({ local, remote, endpoint }: Link): Promise<void> {
  const [upstream, project] = [uniqueName("upstream"), uniqueName("cache")];
  await createProject(upstream, remote);
  await local.api.create("/projects", { project_name: project, registry_id: endpoint });
  for (const image of [randomImage(random, shape), randomIndex(random, 2, shape)]) {
    await remote.registry.push(`${upstream}/app`, image, "latest");
    await waitForImage(local, `${project}/${upstream}/app:latest`, image);
  }
  equal(await local.registry.resolve(`${project}/${upstream}/app`, "absent"), null);
  await eventually("the repository", async () => {
    equal((await local.api.read<unknown[]>(`/projects/${project}/repositories`)).length, 1);
  });
}
