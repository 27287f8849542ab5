// An S3 server for pods. SeaweedFS listens on loopback, so a relay offers it to the cluster.

import { once } from "node:events";
import { mkdtemp } from "node:fs/promises";
import type { AddressInfo } from "node:net";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { findWeed, startSeaweedFs } from "../../s3/seaweedfs.ts";
import { controlAddress } from "./cluster/layout.ts";
import type { Cluster, S3Bucket } from "./scenario.ts";

export async function startS3(folder: string, atEnd: Cluster["atEnd"]): Promise<S3Bucket> {
  const weed = await findWeed();
  if (weed === null) throw new Error("SeaweedFS is not installed (run with --install)");
  const { place, stop } = await startSeaweedFs(weed, await mkdtemp(join(folder, "s3-")));
  atEnd(stop);
  const { hostname, port } = new URL(place.endpoint as string);
  const relay = createServer({ allowHalfOpen: true, noDelay: true }, (client) => {
    const server = connect({ host: hostname, port: Number(port), noDelay: true });
    pipeline(client, server, client, () => {});
  });
  await once(relay.listen(0, controlAddress), "listening");
  atEnd(async () => relay.close());
  return {
    endpoint: `http://${controlAddress}:${(relay.address() as AddressInfo).port}`,
    bucket: place.bucket,
    region: place.region,
    ...(place.credentials as Pick<S3Bucket, "accessKeyId" | "secretAccessKey">),
  };
}
