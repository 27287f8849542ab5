// A cluster whose keys are created in advance, as for an unattended installation.

import { deepEqual, equal, match } from "node:assert/strict";
import { cp, mkdir, readdir } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { createDirectory, run, up } from "../testing/running-server.ts";

test("a supernode uses given keys unchanged, and a node joins with two of them", async (context) => {
  const directory = await createDirectory(context);
  const keys = join(directory, "keys");
  equal((await run(["supernode", "keys", keys], {})).code, 0);
  match((await run(["supernode", "keys", keys], {})).err, /it is not empty/);
  match((await run(["supernode", "keys", keys, "--revoke"], {})).err, /needs --rotate/);
  match((await run(["supernode", "keys", directory, "--rotate"], {})).err, /no cluster keys/);
  match((await run(["supernode", "keys", keys, "--rotate"], {})).out, /wrote the new swarm CA/);
  const names = await readdir(keys);

  const data = join(directory, "server");
  const server = await up(context, data, { SAMPAN_CLUSTER_KEYS: keys });
  const environment = { SAMPAN_DATA: data, SAMPAN_CLUSTER_KEYS: keys };
  const invitation = await run(["supernode", "token", "--json"], { environment });
  const { address } = JSON.parse(invitation.out);
  const withoutKeys = await run(["supernode", "token", "--data", data], {});
  match(withoutKeys.err, /has no cluster keys: correct --cluster-keys/);

  const joinKeys = join(directory, "join");
  await mkdir(joinKeys);
  for (const name of ["authority.crt", "join.key"])
    await cp(join(keys, name), join(joinKeys, name));
  // The first address belongs to another cluster, as during a reinstallation.
  const otherData = join(directory, "other");
  const other = await up(context, otherData);
  const otherInvitation = await run(["supernode", "token", "--json", "--data", otherData], {});
  const addresses = [JSON.parse(otherInvitation.out).address, address];
  const joined = await run(
    ["agent", "join", ...addresses, "--join-keys", joinKeys, "--join-only"],
    {
      environment: { SAMPAN_DATA: join(directory, "agent") },
    },
  );
  equal(joined.code, 0, joined.err);

  const [node = ""] = /[0-9a-f]{32}/.exec(joined.out) ?? [];
  equal((await run(["swarm", "evict", node], { environment })).code, 0);
  const stored = (await readdir(join(data, "cluster"))).filter(
    (name) => !name.startsWith("nodes.json"),
  );
  deepEqual(stored, [`${node}.evicted`]);
  deepEqual(await readdir(keys), names);
  await Promise.all([server.stop(), other.stop()]);
});
