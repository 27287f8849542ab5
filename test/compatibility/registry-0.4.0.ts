// Checks an installation of release 0.4.0 against what it returned (expected.json in the archive).
//
// The project `hub` mirrors Docker Hub. The administrator made `team` before it and `corp` after it, and
// the OIDC user olga made `vendor`. `corp` and `library/nginx` are overrides. `signed` and `any-key`
// require cosign, and only the first has a signer. `team/many` is large enough for the list index.

import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { mediaTypes } from "@sampan/oci/model";
import { waitFor } from "../harness/wait.ts";
import { assertContains, withoutTransient } from "./contains.ts";
import { checkDefaults } from "./defaults.ts";
import type { Fixture } from "./fixture.ts";
import {
  type Checks,
  type RecordedRegistry,
  sharedChecks,
  startInstallation,
} from "./installation.ts";
import { assertStatuses, assertUndamaged, pushImage } from "./registry-client.ts";

interface Expected extends RecordedRegistry {
  /** The status of a pull, by path. */
  readonly statuses: Readonly<Record<string, number>>;
}

export async function checkRegistry(
  context: TestContext,
  fixture: Fixture,
  data: string,
  flags: Readonly<Record<string, string>> = {},
): Promise<void> {
  const { url } = await fixture.read<{ url: string }>("expected.json");
  const transient = { url, version: "0.4.0", status: "healthy" };
  const expected = await fixture.read<Expected>("expected.json", withoutTransient(transient));
  const installation = await startInstallation(context, fixture, data, flags);
  for (const [name, check] of Object.entries(checks))
    await context.test(name, () => check({ ...installation, expected }));
  await checkDefaults(context, installation.send);
}

const checks: Checks<{ readonly expected: Expected }> = {
  ...sharedChecks,

  async "signature policies and overrides admit and refuse what they did"({ expected, send }) {
    await assertStatuses(send, expected.statuses);
  },

  async "local projects take new repositories, but a user cannot take a mirrored name"({
    expected,
    send,
  }) {
    for (const repository of ["team/new", "corp/db"]) await pushImage(send, repository, "v1");
    const login = expected.logins[0]?.who ?? null;
    const sendAsUser: typeof send = (method, path, options) =>
      send(method, path, { ...options, login });
    for (const repository of ["vendor/own", "vendor/new"])
      await pushImage(sendAsUser, repository, "v2");
    await assert.rejects(pushImage(sendAsUser, "vendor/db", "v1"), { actual: 403 });
  },

  async "a new tag of a converted image leads to the stored eStargz copy"({ send }) {
    const path = "/v2/lazy/app/manifests";
    const { bytes: copy } = await send("GET", `${path}/v1-esgz`);
    const { bytes: body } = await send("GET", `${path}/v1`);
    await send("PUT", `${path}/v2`, { body, type: mediaTypes.ociManifest });
    await waitFor("the copy to get the tag", async () =>
      (await send("GET", `${path}/v2-esgz`)).bytes.equals(copy),
    );
  },

  async "a sorted list follows a push and a deletion"({ send }) {
    const path = "projects/team/repositories/many/artifacts";
    const smallest = async () => (await send("GET", `${path}?sort=size&page_size=2`)).json();
    const [first, second] = await smallest();
    await pushImage(send, "team/many", "tiny");
    await send("DELETE", `${path}/${first.digest}`);
    assertContains(
      await smallest(),
      [{ tags: [{ name: "tiny" }] }, { digest: second.digest }],
      "list",
    );
  },

  async "the store check and the audit chain find no damage"({ expected, send }) {
    await assertUndamaged(send, expected.audit.length);
  },
};
