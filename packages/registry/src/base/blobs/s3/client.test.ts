// The idle timeout, with a short setting and a server that reads slowly or not at all, and the
// encryption of parts.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { type S3Encryption, S3Objects } from "@sampan/oci/s3";

const quiet = { level: "error", format: "json", stream: { write: () => undefined } } as const;
const env = createNodeEnv({ service: "test", log: quiet });
const idleTimeoutMs = 200;

async function connect(
  t: TestContext,
  listener: RequestListener,
  given: { readonly idleTimeoutMs?: number; readonly encryption?: S3Encryption } = {},
): Promise<S3Objects> {
  const server = createServer(listener).listen(0, "127.0.0.1");
  await once(server, "listening");
  const place = {
    bucket: "blobs",
    region: "us-east-1",
    endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    pathStyle: true,
    credentials: { accessKeyId: "AKIDEXAMPLE", secretAccessKey: "secret" },
    encryption: given.encryption,
  };
  const pauses = { failureMs: 1, throttleMs: 1 };
  const objects = new S3Objects(env, place, {
    idleTimeoutMs: given.idleTimeoutMs ?? idleTimeoutMs,
    pauses,
  });
  t.after(() => {
    objects.close();
    server.closeAllConnections();
    server.close();
  });
  return objects;
}

// A busy machine may cause a real idle timeout here. The retry then succeeds, whereas a deadline
// would end every attempt.
test("a write that makes progress may take longer than the timeout", async (t) => {
  const body = Buffer.alloc(32 * 1024 * 1024);
  const objects = await connect(t, async (request, response) => {
    let sincePause = 0;
    try {
      for await (const chunk of request) {
        sincePause += chunk.byteLength;
        if (sincePause < 1024 * 1024) continue;
        sincePause = 0;
        await env.clock.sleep(idleTimeoutMs / 5);
      }
      response.end();
    } catch {
      response.destroy();
    }
  });
  const startMs = env.clock.monotonic();
  await objects.put("key", body);
  assert.ok(env.clock.monotonic() - startMs > 4 * idleTimeoutMs);
});

test("a large write is given time to drain from the socket buffers", async (t) => {
  const objects = await connect(t, (request, response) => {
    request.resume().on("end", () => env.clock.timer(2 * idleTimeoutMs, () => response.end()));
  });
  await assert.doesNotReject(objects.put("key", Buffer.alloc(1024 * 1024)));
});

for (const bytes of [10, 1024 * 1024]) {
  test(`a write of ${bytes} bytes to a silent service is retried in full`, async (t) => {
    const received: number[] = [];
    const objects = await connect(t, (request, response) => {
      let count = 0;
      request.on("data", (chunk: Buffer) => {
        count += chunk.byteLength;
      });
      request.on("end", () => {
        if (received.push(count) > 1) response.end();
      });
    });
    await objects.put("key", Buffer.alloc(bytes));
    assert.deepEqual(received.slice(0, 2), [bytes, bytes]);
  });
}

test("parts and the completion get the encryption headers after a denial", async (t) => {
  const seen: string[] = [];
  let rejectsHeaders = true;
  const listener: RequestListener = (request, response) => {
    const asked = request.headers["x-amz-server-side-encryption"];
    seen.push(`${request.method} ${asked ?? "none"}`);
    const fail = (status: number, code: string) =>
      response.writeHead(status).end(`<Error><Code>${code}</Code><Message>no</Message></Error>`);
    if (asked === undefined) fail(403, "AccessDenied");
    else if (rejectsHeaders) fail(400, "InvalidArgument");
    else response.writeHead(200, { etag: '"e"' }).end("<Result></Result>");
  };
  const objects = await connect(t, listener, {
    idleTimeoutMs: 60_000,
    encryption: { type: "sse-s3" },
  });
  const putPart = () => objects.putPart("key", { uploadId: "u", number: 1, bytes: Buffer.of(1) });
  await assert.rejects(putPart(), /AccessDenied/);
  rejectsHeaders = false;
  seen.length = 0;
  await objects.complete("key", "u", [{ etag: await putPart() }]);
  assert.deepEqual(seen, ["PUT none", "PUT AES256", "POST AES256"]);
});
