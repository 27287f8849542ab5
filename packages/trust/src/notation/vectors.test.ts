// Verifies images signed by notation-go, and the Notary Project's own test vectors.

import { equal, match, ok } from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import test from "node:test";
import { ContentInfo, SignedData } from "@peculiar/asn1-cms";
import { AsnConvert } from "@peculiar/asn1-schema";
import type { CertificateSigner, NotationSignature, Verdict } from "../model.ts";
import { decodeEnvelope } from "./envelope.ts";
import { parseCertificates, parseSubject, verifyNotation } from "./index.ts";

const directory = new URL(
  "../../../../../shared/data/scanning-and-signing/notation/",
  import.meta.url,
);
const skip = !existsSync(directory) && "needs ../shared/data/scanning-and-signing/notation/";
const read = (path: string): Buffer => readFileSync(new URL(path, directory));
const pem = (path: string): string => parseCertificates(new X509Certificate(read(path)).toString());
const certificate = (name: string): string => pem(`upstream/certs/${name}`);
const authorities = (): string =>
  certificate("DigiCertTSARootSHA384.cer") + certificate("globalsignTSARoot.cer");

interface Signed extends NotationSignature {
  readonly digest: string;
}

function signed(envelope: Buffer, digest: string): Signed {
  return { envelopeType: envelope[0] === 0xd2 ? "cose" : "jws", envelope, digest };
}

function signaturesIn(layout: string): Signed[] {
  const blob = (digest: string): Buffer => read(`${layout}/blobs/${digest.replace(":", "/")}`);
  const entries: { digest: string }[] = JSON.parse(
    read(`${layout}/index.json`).toString(),
  ).manifests;
  return entries
    .map((entry) => JSON.parse(blob(entry.digest).toString()))
    .filter((manifest) => manifest.subject !== undefined)
    .map((manifest) => signed(blob(manifest.layers[0].digest), manifest.subject.digest));
}

function check(signature: Signed, trust: Partial<CertificateSigner>, now = "2027-01-01"): Verdict {
  // By default the envelope's own root is trusted, because not every vector comes with its root.
  const roots = trust.roots ?? String(decodeEnvelope(signature).chain.at(-1));
  const signer: CertificateSigner = {
    type: "certificate",
    name: "team",
    roots,
    subject: "*",
    timestampRoots: null,
    ...trust,
  };
  return verifyNotation(signature, {
    digest: signature.digest,
    signers: [signer],
    nowMs: Date.parse(now),
  });
}

function outcome(verdict: Verdict): string {
  if (!verdict.valid) return `${verdict.reason}: ${verdict.message}`;
  const { validUntilMs } = verdict;
  return `valid until ${validUntilMs === null ? "forever" : new Date(validUntilMs).getUTCFullYear()}`;
}

for (const name of ["jws-rsa", "jws-ec", "cose-rsa", "cose-ec"]) {
  test(`the image ${name} is valid only for its root, subject, digest and payload`, {
    skip,
  }, () => {
    const [image] = signaturesIn(`images/${name}`);
    ok(image);
    const trust = {
      roots: pem("images/root.pem"),
      subject: parseSubject("x509.subject: C=US,ST=WA,O=Example"),
    };
    const verdict = check(image, trust);
    equal(outcome(verdict), "valid until 2046");
    equal(verdict.valid && verdict.identity, "C=US,ST=WA,O=Example,CN=Signer");
    match(
      outcome(check(image, { roots: pem("images/wrong-root.pem") })),
      /^unknown-signer.*trusted root/,
    );
    match(
      outcome(check(image, { ...trust, subject: "C=US,ST=WA,O=Other" })),
      /^unknown-signer.*subject/,
    );
    match(outcome(check(image, trust, "2047-01-01")), /^expired/);

    const digest = `sha256:${"0".repeat(64)}`;
    match(outcome(check({ ...image, digest }, trust)), /^wrong-digest/);
    const encoding = image.envelopeType === "jws" ? "base64url" : "latin1";
    const payload = Buffer.from(decodeEnvelope(image).payload);
    const changed = Buffer.from(payload.toString().replace(image.digest, digest));
    const text = Buffer.from(image.envelope).toString("latin1");
    const forged = Buffer.from(
      text.replace(payload.toString(encoding), changed.toString(encoding)),
      "latin1",
    );
    match(outcome(check(signed(forged, digest), trust)), /^invalid: the signature does not match/);

    for (let length = 0; length < image.envelope.length - 1; length += 97) {
      match(
        outcome(check({ ...image, envelope: image.envelope.subarray(0, length) }, trust)),
        /^invalid/,
      );
    }
  });
}

test("the Notary Project's envelopes", { skip }, () => {
  const digest = "sha256:60043cf45eaebc4c0867fea485a039b598f52fd09fd5b07b0b2d2f88fad9d74e";
  const expected = {
    valid: /^valid until 2120/,
    invalid: /^invalid: the signature does not match/,
    expired: /^expired: the signature expired/,
    // notation accepts these only if the plugin that they name is installed.
    plugin: /^invalid: unknown critical header "SomeKey"/,
  };
  for (const scheme of ["ca", "sa"]) {
    for (const [name, pattern] of Object.entries(expected)) {
      const signature = signed(read(`upstream/envelopes/${scheme}_${name}_sig_env.json`), digest);
      match(outcome(check(signature, { roots: certificate("NotationTestRoot.pem") })), pattern);
    }
  }
});

for (const [name, ...patterns] of [
  ["valid-signature", /^valid/],
  ["valid-multiple-signatures", /^valid/, /^expired: the certificate/],
  ["invalid-signature", /^invalid: the envelope is not valid JSON/],
  ["expired-signature", /^expired: the signature/],
  ["with-expired-cert", /^expired: the certificate/],
  ["with-timestamped-signature", /^expired: the signature/],
  ["with-invalid-timestamped-signature", /^expired: the certificate.*timestamp is malformed/],
] as const) {
  test(`the Notary Project's image e2e-${name}`, { skip }, () => {
    const trust = name === "invalid-signature" ? { roots: certificate("e2e.crt") } : {};
    const signatures = signaturesIn(`upstream/e2e/e2e-${name}`);
    equal(signatures.length, patterns.length);
    for (const [index, signature] of signatures.entries()) {
      match(
        outcome(check(signature, { ...trust, timestampRoots: authorities() })),
        patterns[index] ?? /^$/,
      );
    }
  });
}

function timestamped(name: string): Signed {
  const digest = "sha256:c0669ef34cdc14332c0f1ab0c2c01acb91d96014b172f1a76f3a39e63d1f0bda";
  return signed(read(`upstream/timestamped/${name}.sig`), digest);
}

for (const [name, now, pattern] of [
  ["jwsWithTimestamp", "2027-01-01", /^valid until forever/],
  ["coseWithTimestamp", "2027-01-01", /^valid until forever/],
  ["jwsExpiredWithTimestamp", "2027-01-01", /^valid until forever/],
  ["coseExpiredWithTimestamp", "2027-01-01", /^valid until forever/],
  // With `verifyTimestamp: always`, notation rejects this one even before its certificate expires.
  ["withoutTimestamp", "2027-01-01", /^valid until 2033/],
  ["withoutTimestamp", "2034-01-01", /^expired.*has no timestamp/],
  ["timestampAfterNotAfter", "2027-01-01", /^expired.*outside the certificate's validity/],
  ["timestampBeforeNotBefore", "2027-01-01", /^invalid.*not valid before 2099/],
  ["timestampBeforeNotBefore", "2101-01-01", /^expired.*outside the certificate's validity/],
] as const) {
  test(`the Notary Project's ${name} on ${now}`, { skip }, () => {
    match(outcome(check(timestamped(name), { timestampRoots: authorities() }, now)), pattern);
  });
}

test("a timestamp counts only if it is trusted, unchanged and for this signature", { skip }, () => {
  const signature = timestamped("jwsExpiredWithTimestamp");
  match(outcome(check(signature, {})), /^expired/);
  match(
    outcome(check(signature, { timestampRoots: pem("images/root.pem") })),
    /^expired.*not trusted/,
  );

  const withToken = (token: Uint8Array): string => {
    const json = JSON.parse(Buffer.from(signature.envelope).toString());
    json.header["io.cncf.notary.timestampSignature"] = Buffer.from(token).toString("base64");
    const changed = signed(Buffer.from(JSON.stringify(json)), signature.digest);
    return outcome(check(changed, { timestampRoots: authorities() }));
  };
  const tokenOf = (source: Signed): Buffer => Buffer.from(decodeEnvelope(source).timestamp ?? []);
  const flipped = (offset: number): Buffer => {
    const token = tokenOf(signature);
    token.writeUInt8(token.readUInt8(offset) ^ 1, offset);
    return token;
  };
  const token = tokenOf(signature);
  match(withToken(token), /^valid/);
  match(withToken(tokenOf(timestamped("jwsWithTimestamp"))), /^expired.*another signature/);
  match(withToken(flipped(token.indexOf("20240618") + 13)), /^expired.*do not match its content/);
  match(withToken(flipped(token.length - 1)), /^expired.*signature is not valid/);
  match(withToken(token.subarray(0, 500)), /^expired.*malformed/);
  match(withToken(Buffer.alloc(40_000)), /^expired.*larger than/);
});

test("the file of timestamp roots may also contain intermediate CAs", { skip }, () => {
  const signature = timestamped("jwsExpiredWithTimestamp");
  const token = decodeEnvelope(signature).timestamp ?? new Uint8Array();
  const { content } = AsnConvert.parse(token, ContentInfo);
  const intermediates = [...(AsnConvert.parse(content, SignedData).certificates ?? [])]
    .map(({ certificate }) => new X509Certificate(Buffer.from(AsnConvert.serialize(certificate))))
    .filter(({ ca }) => ca);
  ok(intermediates.length > 0);
  const timestampRoots = parseCertificates(intermediates.join("") + authorities());
  match(outcome(check(signature, { timestampRoots })), /^valid until forever/);
});
