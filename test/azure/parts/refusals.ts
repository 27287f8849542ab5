// A registry or a backup command with a wrong setting must stop, name the setting and keep the secret.

import { deepEqual, match, notEqual, ok, rejects } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { after, test } from "node:test";
import { freeAddress } from "@sampan/env/testing/ports";
import { containerSas } from "../azurite.ts";
import { createPlace, given, Installation, type Settings } from "../world.ts";

const place = await createPlace();
const { container } = place.target;
const wrongKey = randomBytes(64).toString("base64");
const wrongSas = containerSas({ ...given, key: wrongKey }, container);
const readingSas = containerSas(given, container, "rl");

/** A web server that is not Azure, and quotes the request in its error page. */
const stranger = createServer((request, response) => {
  response
    .writeHead(404, { "content-type": "text/html" })
    .end(`<h1>Cannot find ${request.url}</h1>`);
}).listen(0, "127.0.0.1");
await once(stranger, "listening");
after(() => stranger.close().closeAllConnections());
const [closed, other] = [
  await freeAddress(),
  `127.0.0.1:${(stranger.address() as AddressInfo).port}`,
];

interface Case {
  readonly name: string;
  readonly url?: string;
  readonly host?: string;
  readonly secret: readonly [kind: "KEY" | "SAS", text: string];
  readonly says: RegExp;
  readonly canRead?: true;
}

const cases: readonly Case[] = [
  {
    name: "a container that does not exist",
    url: "azure://mistyped/site",
    secret: ["KEY", given.key],
    says: /azure:\/\/mistyped.*container/i,
  },
  { name: "a wrong key", secret: ["KEY", wrongKey], says: /key/i },
  { name: "a SAS with a wrong signature", secret: ["SAS", wrongSas], says: /SAS/i },
  {
    name: "a SAS that cannot write",
    secret: ["SAS", readingSas],
    says: /permission/i,
    canRead: true,
  },
  {
    name: "an endpoint where nothing listens",
    host: closed,
    secret: ["KEY", given.key],
    says: /endpoint/i,
  },
  {
    name: "an endpoint that is not Azure",
    host: other,
    secret: ["SAS", readingSas],
    says: /endpoint/i,
  },
];

for (const {
  name,
  url = place.url,
  host,
  secret: [kind, secret],
  says,
  canRead,
} of cases) {
  const endpoint = host === undefined ? given.endpoint : `http://${host}/${given.account}`;
  const settingsOf = (group: string): Settings => ({
    [`${group}_ENDPOINT`]: endpoint,
    [`${group}_${kind}`]: secret,
  });
  const hidden = new URLSearchParams(secret).get("sig") ?? secret;
  const expectNamed = (output: string): void => {
    match(output, says);
    ok(output.includes(url), output);
    for (const form of [hidden, encodeURIComponent(hidden)]) ok(!output.includes(form), output);
  };

  test(`a registry does not start with ${name}`, async (t) => {
    const settings = { SAMPAN_BLOBS: url, SAMPAN_STORE_WAIT: "1s", ...settingsOf("SAMPAN_AZURE") };
    const registry = new Installation(t, settings);
    await rejects(registry.restart(), /exited with [1-9]/);
    t.diagnostic(registry.log().trim().split("\n").at(-1) ?? "");
    expectNamed(registry.log());
    deepEqual(await place.list(""), []);
  });

  if (canRead) continue;
  test(`a list of backups fails with ${name}, instead of being empty`, async (t) => {
    const installation = new Installation(t, settingsOf("SAMPAN_BACKUP_AZURE"));
    const { code, stderr } = await installation.tryCommand(["backup", "list", url]);
    t.diagnostic(stderr.trim());
    notEqual(code, 0);
    expectNamed(stderr);
  });
}
