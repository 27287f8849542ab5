// A supernode announces a whole read to its source only if that read will follow.

import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { computeDigest } from "@sampan/oci/model";
import { putImage } from "../../agent/testing/images.ts";
import { MiB } from "../../agent/testing/parts.ts";
import { play } from "../../agent/testing/virtual-cluster.ts";

test("a read is announced for a new layer or a small blob, with the client's own login", () =>
  play(async (cluster) => {
    const [large, small, skipped] = [Buffer.alloc(MiB, 1), Buffer.alloc(99), Buffer.alloc(MiB, 2)];
    const { source } = cluster;
    for (const name of ["app", "copy"])
      putImage(source, { repository: `library/${name}`, tag: "v1" }, [large, small, skipped]);
    const announced: unknown[] = [];
    const { find } = source;
    source.find = (wanted, signal, wholeBytes) => {
      if (wholeBytes !== undefined) announced.push([wanted.credential, wanted.digest, wholeBytes]);
      return find(wanted, signal);
    };
    cluster.supernode();
    const login = "Bearer own";
    // The second repository needs its own permissions, for blobs that the supernode has by then.
    for (const name of ["app", "copy"]) {
      const node = cluster.agent(name);
      const get = async (rest: string): Promise<Buffer> => {
        const path = `/v2/library/${name}/${rest}?ns=registry.example`;
        return (await node.manifest("", { path, headers: { authorization: login } })).body;
      };
      await get("manifests/v1");
      for (const blob of [large, small])
        equal((await get(`blobs/${computeDigest(blob)}`)).length, blob.length);
    }
    deepEqual(
      announced,
      [large, small].map((blob) => [login, computeDigest(blob), blob.length]),
    );
  }));
