import assert from "node:assert/strict";
import { test } from "node:test";
import { forSameCluster } from "./cluster.ts";

test("each suggested command gets the connection flags that the user gave, quoted for a shell", () => {
  const hint = (flags: string) =>
    `run \`sampan kv status${flags}\` or \`sampan kv restore --abandon${flags}\`, not \`sampan up\``;
  assert.equal(forSameCluster(hint(""), { keyspace: "orders", json: true }), hint(""));
  const options = { pd: "[::1]:1,b:2", caFile: "$& ca", clientCertificate: "c", clientKey: "k" };
  assert.equal(
    forSameCluster(hint(""), options),
    hint(" --pd '[::1]:1,b:2' --ca-file '$& ca' --client-certificate c --client-key k"),
  );
});
