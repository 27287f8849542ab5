import { ok } from "node:assert/strict";
import { test } from "node:test";
import { contentKey } from "./file-identity.ts";
import { signatureOf } from "./signed-urls.ts";

function keyOf(query: string, headers: Record<string, string> = {}, vary = ""): string {
  const url = new URL(`https://files.example/a?${query}`);
  const filteredQueryParams = signatureOf(url).params;
  const file = { url: url.href, headers: Object.entries(headers), filteredQueryParams };
  return contentKey(file, { bytes: 1, version: "v", ranges: true, headers: { vary } }, "").join();
}

test("the signature of a URL does not identify a file, but the rest of its query does", () => {
  for (const signature of [
    "X-Amz-Signature X-Amz-Credential X-Amz-Date X-Amz-Security-Token x-id",
    "Signature AWSAccessKeyId Expires x-amz-security-token",
    "x-goog-signature x-goog-credential x-goog-date",
    "sig sv sr sp st se spr skoid sktid skt ske sks skv rscd",
    "Signature Policy Key-Pair-Id response-content-disposition",
    "Signature OSSAccessKeyId Expires security-token",
    "x-oss-signature x-oss-signature-version x-oss-credential x-oss-date",
    "Signature AccessKeyId Expires x-obs-security-token",
    "q-signature q-ak q-sign-time q-key-time x-cos-security-token",
    "Signature X-Xet-Cas-Uid user_id Expires Policy xip",
  ]) {
    const names = signature.split(" ");
    const first = names.map((name) => `${name}=1`).join("&");
    const second = names
      .map((name) => `${name}=2`)
      .reverse()
      .slice(1)
      .join("&");
    ok(keyOf(`${first}&versionId=1`) === keyOf(`versionId=1&${second}`), signature);
    for (const name of ["versionId", "partNumber", "snapshot", "generation", "x-oss-process"]) {
      ok(keyOf(`${first}&${name}=1`) !== keyOf(`${first}&${name}=2`), name);
    }
    ok(keyOf(first) !== keyOf(""), signature);
  }
});

test("a parameter of a signing scheme identifies a file outside that scheme", () => {
  for (const query of ["policy", "se", "expires", "Signature=1&user_id", "constructor"]) {
    ok(keyOf(`${query}=1`) !== keyOf(`${query}=2`), query);
  }
  ok(keyOf("Signature=1") !== keyOf("Signature=1&X-Xet-Cas-Uid=1&user_id=2"));
});

test("request IDs and trace headers identify a file only if Vary names them", () => {
  const incidental =
    "X-Amzn-Trace-Id amz-sdk-invocation-id amz-sdk-request x-ms-client-request-id X-Correlation-ID " +
    "traceparent baggage b3 X-B3-SpanId sentry-trace x-datadog-parent-id X-Cloud-Trace-Context";
  for (const name of incidental.split(" ")) {
    ok(keyOf("", { [name]: "1" }) === keyOf(""), name);
    ok(keyOf("", { [name]: "1" }, `Origin, ${name}`) !== keyOf("", {}, `Origin, ${name}`), name);
  }
  const ids = ["x-tenant-id", "x-transaction-id", "x-export-request-id"];
  for (const name of ["authorization", "cookie", "x-api-key", "x-dragonfly-tag", ...ids]) {
    ok(keyOf("", { [name]: "1" }) !== keyOf("", { [name]: "2" }), name);
  }
});

test("requests that an AWS SDK signs with one access key are for the same file", () => {
  const signed = (key: string, day: string) => {
    const authorization = `AWS4-HMAC-SHA256 Credential=${key}/${day}/eu/s3, Signature=${day}`;
    return keyOf("", { authorization, "x-amz-date": day });
  };
  ok(signed("A", "1") === signed("A", "2"));
  ok(signed("A", "1") !== signed("B", "1"));
});
