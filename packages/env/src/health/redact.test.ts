import { deepEqual, doesNotMatch } from "node:assert/strict";
import { test } from "node:test";
import { redact } from "./redact.ts";

test("secrets are removed from URLs, text and fields at any depth", () => {
  for (const data of [
    "cannot reach https://bob:a@S3CRET@example.com/v2/",
    "postgres://db/sampan?sslpassword=S3CRET",
    "POST https://example.com/services/T0/S3CRET failed",
    "https://example.com/v2/a?X-Amz-Signature=S3CRET",
    "Authorization: Bearer S3CRET",
    "eyJhbGci.eyJzdWIi.S3CRET",
    "host=db password='a S3CRET'",
    '{"client_secret": "a\\" S3CRET"}',
    "-----BEGIN EC PRIVATE KEY-----\nS3CRET\n-----END EC PRIVATE KEY-----",
    "rejected known/S3CRET and known%2FS3CRET",
    { error: { cause: [{ headers: { "set-cookie": ["S3CRET"] }, secretAccessKey: "S3CRET" }] } },
  ]) {
    doesNotMatch(JSON.stringify(redact(data, ["known", "known/S3CRET"])), /S3CRET/);
  }
});

test("data without secrets stays as it is", () => {
  const data = {
    token_expiration: 30,
    adminPasswordFile: "/run/secrets/admin",
    texts: [
      "s3://bucket/prefix",
      "at https://example.com/service/token, which",
      "Basic login",
      null,
    ],
  };
  deepEqual(redact(data, [""]), data);
});
