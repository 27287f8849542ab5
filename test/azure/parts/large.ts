// One blob of 2 GiB, through a registry with the smallest memory limit that the manual allows.

import { equal, ok } from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type IncomingMessage, request } from "node:http";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { test } from "node:test";
import { errorMessage } from "@sampan/env";
import { freeAddress } from "@sampan/env/testing/ports";
import { administrator, sampanProgram } from "../../clients/registry/registry-under-test.ts";
import { createMemoryCgroup, type MemoryCgroup } from "../../harness/cgroup.ts";
import { startDaemon } from "../../harness/command.ts";
import { returns200 } from "../../harness/probes.ts";
import { createPlace, newFolder } from "../world.ts";

const MiB = 1024 * 1024;
const blobMiB = 2_048;
const limitMiB = 256;

async function send(
  method: string,
  url: URL,
  status: number,
  body: Iterable<Buffer> = [],
): Promise<IncomingMessage> {
  const sent = request(url, {
    method,
    auth: `${administrator.username}:${administrator.password}`,
  });
  const [[response]] = await Promise.all([once(sent, "response"), pipeline(body, sent)]);
  equal(response.statusCode, status, `${method} returned ${response.statusCode}`);
  return response;
}

test(`a registry in a cgroup of ${limitMiB} MiB stores and serves ${blobMiB} MiB`, async (t) => {
  let cgroup: MemoryCgroup;
  try {
    cgroup = createMemoryCgroup(limitMiB * MiB);
  } catch (error) {
    return t.skip(`no memory limit can be set: ${errorMessage(error)}`);
  }
  const [place, folder, host] = [await createPlace(), newFolder(), await freeAddress()];
  const registry = startDaemon(
    "sh",
    cgroup.shellArguments([process.execPath, sampanProgram(), "up"]),
    {
      environment: {
        ...place.settings,
        SAMPAN_DATA: join(folder, "data"),
        SAMPAN_LISTEN: host,
        SAMPAN_ADMIN_LISTEN: "off",
        SAMPAN_SUPERNODE_LISTEN: "off",
        SAMPAN_ADVISORY_FEED: "off",
        SAMPAN_ADMIN_PASSWORD: administrator.password,
      },
      logFile: join(folder, "sampan.log"),
    },
  );
  t.after(() => registry.kill().then(() => cgroup.remove()));
  await registry.ready(() => returns200(`http://${host}/readyz`));
  const blobs = `http://${host}/v2/library/app/blobs`;
  const { location = "" } = (await send("POST", new URL(`${blobs}/uploads/`), 202)).resume()
    .headers;

  let peakBytes = 0;
  const sampler = setInterval(() => {
    peakBytes = Math.max(peakBytes, cgroup.anonymousBytes());
  }, 20);
  t.after(() => clearInterval(sampler));
  const reportPeak = (what: string): void => {
    t.diagnostic(`peak of anonymous memory during the ${what}: ${Math.round(peakBytes / MiB)} MiB`);
    peakBytes = 0;
  };

  const pushed = createHash("sha256");
  function* content(): Generator<Buffer> {
    const filling = randomBytes(MiB);
    for (let index = 0; index < blobMiB; index += 1) {
      // Each chunk differs, so that blocks in the wrong order change the digest.
      const chunk = Buffer.from(filling);
      chunk.writeUInt32BE(index);
      pushed.update(chunk);
      yield chunk;
    }
  }
  const upload = new URL(location, blobs);
  (await send("PATCH", upload, 202, content())).resume();
  const digest = `sha256:${pushed.digest("hex")}`;
  upload.searchParams.set("digest", digest);
  (await send("PUT", upload, 201)).resume();
  reportPeak("push");

  const pulled = createHash("sha256");
  for await (const chunk of await send("GET", new URL(`${blobs}/${digest}`), 200))
    pulled.update(chunk);
  reportPeak("pull");
  clearInterval(sampler);
  const status = readFileSync(`/proc/${registry.process.pid}/status`, "utf8");
  const residentKiB = Number(/VmHWM:\s*(\d+)/.exec(status)?.[1]);
  t.diagnostic(`peak of resident memory, with mapped files: ${Math.round(residentKiB / 1024)} MiB`);
  equal(`sha256:${pulled.digest("hex")}`, digest);
  equal(cgroup.kills(), 0, "the kernel has killed the registry");
  ok((await place.list("blobs/")).some(({ bytes }) => bytes === blobMiB * MiB));
});
