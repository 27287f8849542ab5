// A program that pulls an image for each message from its parent, and then answers. It compares every
// byte with the original file instead of hashing and storing it, which leaves the CPU to the servers.

import { once } from "node:events";
import { closeSync, openSync, readSync, statSync } from "node:fs";
import { get, type IncomingMessage } from "node:http";

export interface Download {
  readonly url: string;
  /** The file with the expected content. */
  readonly file: string;
}

export interface ImagePull {
  readonly headers: Readonly<Record<string, string>>;
  readonly manifest: Download;
  /** The configuration and the layers. */
  readonly blobs: readonly Download[];
}

/** The default of containerd and Docker. */
const layersAtOnce = 3;
const silenceMsMax = 300_000;

let expected: Buffer = Buffer.alloc(0);

async function pullImage({ headers, manifest, blobs }: ImagePull): Promise<void> {
  const downloadEach = async (downloads: Iterable<Download>): Promise<void> => {
    for (const each of downloads) await download(each, headers);
  };
  await downloadEach([manifest, ...blobs.slice(0, 1)]);
  const layers = blobs.slice(1).values();
  await Promise.all(Array.from({ length: layersAtOnce }, () => downloadEach(layers)));
}

async function download({ url, file }: Download, headers: ImagePull["headers"]): Promise<void> {
  const request = get(url, { headers }).setTimeout(silenceMsMax, () =>
    request.destroy(new Error(`${url} sent nothing for ${silenceMsMax / 1000} s`)),
  );
  const [response] = (await once(request, "response")) as [IncomingMessage];
  if (response.statusCode !== 200) throw new Error(`${url} returned ${response.statusCode}`);
  const fd = openSync(file, "r");
  let position = 0;
  response.on("data", (chunk: Buffer) => {
    if (expected.length < chunk.length) expected = Buffer.alloc(chunk.length);
    const length = readSync(fd, expected, 0, chunk.length, position);
    if (!chunk.equals(expected.subarray(0, length))) {
      throw new Error(`${url} has wrong content after byte ${position}`);
    }
    position += length;
  });
  await once(response, "end");
  closeSync(fd);
  if (position !== statSync(file).size) throw new Error(`${url} ended after ${position} bytes`);
}

// Any error ends the process, and the parent reports its output.
process.on("message", (pull: ImagePull) => void pullImage(pull).then(() => process.send?.("done")));
process.send?.("ready");
