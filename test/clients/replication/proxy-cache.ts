// podman and containerd pull through a proxy cache project whose upstream is the CNCF distribution
// registry. The last check stops the upstream.

import { equal, match, rejects } from "node:assert/strict";
import { run } from "../../harness/command.ts";
import { eventually } from "../../harness/wait.ts";
import type { Check } from "../client.ts";
import { startContainerd } from "../registry/containerd.ts";
import { containersEnvironment, credentials } from "../registry/containers-tools.ts";
import { administrator } from "../registry/registry-under-test.ts";
import type { Fixture } from "./fixture.ts";
import type { Image } from "./registry-client.ts";

interface Runtime {
  readonly name: string;
  /** Pulls into an empty store, so that every blob is requested, and asserts the digest. */
  pull(reference: string, image: Image): Promise<void>;
}

export async function proxyCacheChecks(fixture: Fixture): Promise<Check[]> {
  const { east, distribution, endpoints } = fixture;
  const runtimes = await startRuntimes(fixture);
  const reference = (runtime: Runtime, tag: string) =>
    `${east.host}/cache/upstream/${runtime.name}:${tag}`;
  const cached: { reference: string; image: Image }[] = [];

  const pullMisses = async (runtime: Runtime) => {
    const repository = `upstream/${runtime.name}`;
    const pushAndPull = async (tag: string, image: Image) => {
      await distribution.registry.push(repository, image, tag);
      await runtime.pull(reference(runtime, tag), image);
      return { reference: reference(runtime, tag), image };
    };
    await pushAndPull("latest", fixture.image());
    const moved = { reference: reference(runtime, "latest"), image: fixture.image(2_000_000) };
    await distribution.registry.push(repository, moved.image, "latest");
    // If the upstream takes seconds to answer, the cache serves the old image once more.
    await eventually("the moved tag", () => runtime.pull(moved.reference, moved.image));
    cached.push(moved);
    // A runtime requests only its own platform, so the cache has only part of the index.
    cached.push(await pushAndPull("multi", fixture.release().index));
  };

  return [
    {
      name: "creates a proxy cache project, which refuses a push",
      run: async () => {
        const project = { project_name: "cache", registry_id: endpoints.eastToDistribution };
        await east.api.send("POST", "/projects", project);
        await rejects(east.registry.push("cache/app", fixture.image(), "v1"), /proxy/);
      },
    },
    ...runtimes.map((runtime) => ({
      name: `serves ${runtime.name} an image, a moved tag and an index from the upstream`,
      run: () => pullMisses(runtime),
    })),
    {
      name: "serves both of them from the cache while the upstream is stopped",
      run: async () => {
        equal(cached.length, 2 * runtimes.length, "an earlier pull failed");
        await distribution.stop();
        for (const runtime of runtimes) {
          for (const entry of cached) await runtime.pull(entry.reference, entry.image);
        }
      },
    },
  ];
}

async function startRuntimes({ bench: given, east }: Fixture): Promise<Runtime[]> {
  const bench = { ...given, registry: { ...given.registry, ...administrator, host: east.host } };
  const login = credentials(bench);
  const environment = await containersEnvironment(bench);
  const podman = (...args: string[]) => run("podman", args, { environment });
  bench.atEnd(async () => void (await podman("system", "reset", "--force")));
  const { socket, hostsFolder } = await startContainerd(bench);
  const ctr = (...args: string[]) => run("ctr", ["-a", socket, ...args]);
  return [
    {
      name: "podman",
      async pull(reference, image) {
        await podman("pull", "--quiet", "--creds", login, reference);
        const digests = await podman("image", "inspect", "--format", "{{.RepoDigests}}", reference);
        await podman("rmi", "--all", "--force");
        match(digests, new RegExp(image.manifest.digest));
      },
    },
    {
      name: "containerd",
      async pull(reference, image) {
        await ctr("images", "pull", "--hosts-dir", hostsFolder, "--user", login, reference);
        const listed = await ctr("images", "list", `name==${reference}`);
        await ctr("images", "rm", "--sync", reference);
        match(listed, new RegExp(image.manifest.digest));
      },
    },
  ];
}
