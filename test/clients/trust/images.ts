// Pushes small images, and asserts whether podman and containerd can pull them. Both log in as the
// user who pushes and signs, because the right to push must not open the gate for an ordinary pull.

import { equal, match } from "node:assert/strict";
import { join } from "node:path";
import { randomImage, seededRandom, writeLayout } from "@sampan/oci/testing";
import { expectRefusal, run } from "../../harness/command.ts";
import { eventually } from "../../harness/wait.ts";
import type { Bench } from "../client.ts";
import { startContainerd } from "../registry/containerd.ts";
import {
  containersEnvironment,
  credentials,
  pushWithSkopeo,
} from "../registry/containers-tools.ts";

export interface Image {
  /** `PROJECT/NAME`. */
  readonly repository: string;
  readonly digest: string;
  /** The reference by tag, for pulls. */
  readonly tagged: string;
  /** The reference by digest, for signing. */
  readonly pinned: string;
}

export interface Images {
  /** Pushes a new image to a new repository of the project. */
  push(project: string): Promise<Image>;
  expectPulled(image: Image): Promise<void>;
  waitUntilRefused(image: Image): Promise<void>;
  /** `reason` must match the registry's message. */
  expectRefused(image: Image, reason: RegExp): Promise<void>;
}

export async function prepareImages(bench: Bench): Promise<Images> {
  const { host } = bench.registry;
  const login = credentials(bench);
  const environment = await containersEnvironment(bench);
  const podman = (...args: string[]) => run("podman", args, { environment });
  bench.atEnd(async () => void (await podman("system", "reset", "--force")));
  const { socket, hostsFolder } = await startContainerd(bench);
  const podmanPull = ["pull", "--quiet", "--creds", login];
  const ctrImages = ["-a", socket, "images"];
  const ctrPull = [...ctrImages, "pull", "--hosts-dir", hostsFolder, "--user", login];

  const expectResponse = async ({ repository, digest }: Image, status: number, body = /./) => {
    const response = await fetch(`http://${host}/v2/${repository}/manifests/${digest}`, {
      headers: { authorization: `Basic ${btoa(login)}` },
    });
    const text = await response.text();
    equal(response.status, status, `the manifest request returned ${response.status}: ${text}`);
    match(text, body);
  };

  let count = 0;
  return {
    async push(project) {
      count += 1;
      const image = randomImage(seededRandom(count), { layers: 1, layerBytes: 2000 });
      const layout = { path: join(bench.folder, `image-${count}`), tag: "v1" };
      await writeLayout(layout.path, { v1: image });
      const repository = `${project}/app-${count}`;
      const tagged = `${host}/${repository}:v1`;
      await pushWithSkopeo(bench, layout, { image: tagged, options: ["--preserve-digests"] });
      const { digest } = image.manifest;
      return { repository, digest, tagged, pinned: `${host}/${repository}@${digest}` };
    },
    async expectPulled(image) {
      // A new signature or signer may take effect in the background.
      await eventually("the pull to be allowed", () => expectResponse(image, 200));
      await podman(...podmanPull, image.tagged);
      const digest = await podman("image", "inspect", "--format", "{{.Digest}}", image.tagged);
      equal(digest.trim(), image.digest);
      await run("ctr", [...ctrPull, image.tagged]);
      const listed = await run("ctr", [...ctrImages, "list", `name==${image.tagged}`]);
      match(listed, new RegExp(image.digest));
    },
    waitUntilRefused: (image) => eventually("the refusal", () => expectResponse(image, 412)),
    async expectRefused(image, reason) {
      // The reason may lag behind a new signature, but the refusal must not.
      await expectResponse(image, 412);
      await eventually("the refusal", () => expectResponse(image, 412, reason));
      await expectRefusal("podman", [...podmanPull, image.tagged], { environment, says: reason });
      // containerd resolves a tag with HEAD, so it sees only the status.
      await expectRefusal("ctr", [...ctrPull, image.tagged], { says: /412 Precondition Failed/ });
    },
  };
}
