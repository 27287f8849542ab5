import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { openBucketBlobs } from "./open.ts";

test("a start on Azure names what is wrong, without the secret", async (t) => {
  let refusal: readonly [number, string] | null = null;
  const server = createServer((request, response) => {
    if (refusal === null) return void response.end("<html>welcome</html>");
    const headers = { "x-ms-request-id": "1", "content-type": "application/xml" };
    if (refusal[1] === "BlobNotFound" && request.url?.includes("comp=list")) {
      const empty = "<EnumerationResults><Blobs/><NextMarker/></EnumerationResults>";
      return void response.writeHead(200, headers).end(empty);
    }
    response.writeHead(refusal[0], { ...headers, "x-ms-error-code": refusal[1] }).end(request.url);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}/acct`;
  const credentials = { type: "sas", token: "sig=SECRET" } as const;
  const azure = { endpoint, account: "acct", container: "box", prefix: "eu/", credentials };
  const check = async (expected: RegExp): Promise<void> => {
    const options = { azure, owner: "me", redirectSeconds: 60, attempts: 1 };
    const opened = await openBucketBlobs(createSimulatedWorld(1).env, options);
    assert.ok(!opened.ok);
    assert.match(opened.error, expected);
    assert.ok(opened.error.startsWith("azure://box/eu/: ") && opened.error.includes(endpoint));
    assert.doesNotMatch(opened.error, /SECRET/);
  };
  await check(/not from Azure Blob Storage; check the endpoint/);
  refusal = [404, "ContainerNotFound"];
  await check(/no such container/);
  refusal = [403, "AuthenticationFailed"];
  await check(/the credentials were rejected/);
  refusal = [404, "BlobNotFound"];
  await check(/a SAS cannot sign the URLs of redirects/);
});
