// Undo: a wrong retention rule wipes a project of signed multi-platform images, one command brings it
// back, and podman pulls every platform through the signature gate.

import { equal, match } from "node:assert/strict";
import { join } from "node:path";
import { randomIndex, seededRandom, type TestIndex, writeLayout } from "@sampan/oci/testing";
import { expectRefusal, run } from "../../harness/command.ts";
import type { Bench, Check, Client } from "../client.ts";
import {
  containersEnvironment,
  credentials,
  pushWithSkopeo,
} from "../registry/containers-tools.ts";
import { podman } from "../registry/podman.ts";
import { sampanProgram } from "../registry/registry-under-test.ts";
import { cosignForms, startCosign } from "./cosign.ts";
import { cosignNeeds } from "./tools.ts";

export const undo: Client = {
  name: "undo",
  needs: [...podman.needs, { command: "skopeo", packages: ["skopeo"] }, ...cosignNeeds],
  needsRoot: true,
  onlyWay: "http",
  mayBeMissing: true,
  prepare,
};

interface Image {
  readonly reference: string;
  readonly index: TestIndex;
}

const project = "shop";

async function prepare(bench: Bench): Promise<readonly Check[]> {
  const { host, password } = bench.registry;
  const cosign = await startCosign(bench);
  const keys = await cosign.generateKeys("release");
  const environment = {
    ...(await containersEnvironment(bench)),
    SAMPAN_URL: `http://${host}`,
    SAMPAN_PASSWORD: password,
  };
  const sampan = (...args: string[]) =>
    run(process.execPath, [sampanProgram(), ...args], { environment });
  bench.atEnd(
    async () => void (await run("podman", ["system", "reset", "--force"], { environment })),
  );

  const random = seededRandom(1);
  const imageAt = (name: string): Image => ({
    reference: `${host}/${project}/${name}`,
    index: randomIndex(random, 2, { layers: 1, layerBytes: 2000 }),
  });
  const push = async ({ reference, index }: Image) => {
    const layout = { path: join(bench.folder, "layout"), tag: "image" };
    await writeLayout(layout.path, { image: index });
    await pushWithSkopeo(bench, layout, {
      image: reference,
      options: ["--all", "--preserve-digests"],
    });
  };
  const pull = ["pull", "--quiet", "--creds", credentials(bench)];
  const expectRefused = ({ reference }: Image, says: RegExp) =>
    expectRefusal("podman", [...pull, reference], { environment, says });
  const expectPulled = async ({ reference, index }: Image) => {
    for (const { platform, config } of index.images) {
      const id = await run("podman", [...pull, "--arch", platform.architecture, reference], {
        environment,
      });
      equal(`sha256:${id.trim()}`, config.digest);
    }
  };

  await sampan("project", "create", project);
  await sampan("trust", "add", "release", "--project", project, "--key", keys.publicKey);
  await sampan("project", "policy", project, "--require-cosign");
  const signed = cosignForms.map((form, n) => ({ ...imageAt(`app-${n}:v1`), form }));
  const unsigned = imageAt("app-0:draft");
  for (const image of [...signed, unsigned]) await push(image);
  for (const { reference, form } of signed) {
    await cosign.sign(reference, form, keys);
    await cosign.verify(reference, keys, form);
  }

  // podman has pulled nothing before the restore, so it must download every layer.
  let printed = "";
  return [
    {
      name: "starts from a project that a wrong retention rule has wiped",
      run: async () => {
        await sampan("retention", "add", project, "--always", "--tag", "release-*");
        printed = await sampan("retention", "run", project, "--yes");
        for (const image of signed) await expectRefused(image, /manifest unknown/);
        const entries = JSON.parse(await sampan("trash", "list", project, "--json"));
        equal(entries.length, signed.length + 1);
      },
    },
    {
      name: "restores it with the command that the run printed",
      run: async () => {
        const command = /trash restore .*\d/;
        match(printed, command);
        await sampan(...`${command.exec(printed)} --yes`.split(" "));
      },
    },
    ...signed.map((image) => ({
      name: `brings back every platform and the cosign ${image.form}`,
      run: async () => {
        await expectPulled(image);
        await cosign.verify(image.reference, keys, image.form);
      },
    })),
    { name: "leaves an unsigned image refused", run: () => expectRefused(unsigned, /unsigned/) },
    {
      name: "rolls a tag back to a signed image that was overwritten and deleted",
      run: async () => {
        const { reference, index } = signed[1] as Image;
        await push({ ...unsigned, reference });
        await sampan("artifact", "delete", `${project}/app-1@${index.manifest.digest}`, "--yes");
        await expectRefused({ reference, index }, /unsigned/);
        await sampan("tag", "rollback", reference);
        await expectPulled({ reference, index });
      },
    },
  ];
}
