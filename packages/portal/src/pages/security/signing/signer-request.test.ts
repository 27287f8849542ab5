import assert from "node:assert/strict";
import { test } from "node:test";
import { hasPrivateKey, signerRequestOf } from "./signer-request.ts";

test("a request has only the fields of the chosen type", () => {
  const values = {
    name: " ci ",
    public_key: "key",
    identity: "*@example.com",
    issuer: "issuer",
    trusted_root: "{}",
    certificates: "roots",
    subject: "*",
    timestamp_certificates: " ",
  };
  assert.deepEqual(signerRequestOf({ ...values, type: "keyless" }), {
    name: "ci",
    type: "keyless",
    identity_pattern: "*@example.com",
    issuer: "issuer",
    trusted_root: "{}",
  });
  assert.deepEqual(signerRequestOf({ ...values, type: "certificate" }), {
    name: "ci",
    type: "certificate",
    certificates: "roots",
    subject: "*",
  });
});

test("private keys are recognised, including cosign's encrypted ones", () => {
  for (const label of ["PRIVATE KEY", "EC PRIVATE KEY", "ENCRYPTED SIGSTORE PRIVATE KEY"]) {
    assert.ok(hasPrivateKey(`-----BEGIN CERTIFICATE-----\n-----BEGIN ${label}-----`), label);
  }
  assert.ok(!hasPrivateKey("-----BEGIN PUBLIC KEY-----"));
});
