import assert from "node:assert/strict";
import test from "node:test";
import { computeDigest } from "@sampan/oci/model";
import { repository, value } from "../../../base/meta/testing/meta-world.ts";
import { guarded, openStandIn } from "../testing/stand-in.ts";

for (const [type, rejections] of [
  ["quay", 0],
  ["docker-registry", 1],
] as const) {
  test(`a Quay of type ${type} deletes by digest without the action delete`, async (context) => {
    const digest = computeDigest(Buffer.from("{}"));
    const challenge = 'Bearer realm="https://quay.test/v2/auth"';
    const deletion = (name: string) =>
      guarded(`Bearer repository:${name}:pull,push`, { status: 202 }, challenge);
    const { client, seen } = await openStandIn(
      context,
      { type, url: "https://quay.test", credentials: { username: "ann", password: "secret" } },
      {
        "GET quay.test/v2/auth": ({ line }) => {
          const token = new URLSearchParams(line.split("?")[1]).get("scope") ?? "";
          return token.endsWith(":delete") ? { status: 400 } : { json: { token } };
        },
        [`DELETE quay.test/v2/acme/app/manifests/${digest}`]: deletion("acme/app"),
        [`DELETE quay.test/v2/acme/web/manifests/${digest}`]: deletion("acme/web"),
      },
    );
    for (const name of ["acme/app", "acme/web"]) {
      value(await client.repository(repository(name)).deleteManifest({ type: "digest", digest }));
    }
    assert.equal(seen.filter(({ line }) => line.includes("delete")).length, rejections);
  });
}
