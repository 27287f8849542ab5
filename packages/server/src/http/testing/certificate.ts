// Generates self-signed X.509 v3 certificates (RFC 5280) with a new P-256 key for tests. DER is
// only nested length-prefixed values, so no library is needed.

import { createPrivateKey, generateKeyPairSync, sign } from "node:crypto";
import type { KeyPair } from "@sampan/registry";

export interface CertificateOptions {
  /** The common name and DNS name. The certificate is also valid for 127.0.0.1. */
  readonly name: string;
  /** Four-digit years. The certificate is valid from 1 January of one to 1 January of the other. */
  readonly years?: readonly [from: number, to: number];
  /** An exact end, in place of the second year. */
  readonly untilMs?: number;
}

export function makeKeyPair({ name, years = [2020, 2120], untilMs }: CertificateOptions): KeyPair {
  const { publicKey, privateKey } = generateKeyPairSync("ec", {
    namedCurve: "P-256",
    publicKeyEncoding: { type: "spki", format: "der" },
    privateKeyEncoding: { type: "pkcs8", format: "pem" },
  });
  const issuer = sequence(tlv(0x31, sequence(commonName, tlv(0x0c, Buffer.from(name)))));
  const names = sequence(tlv(0x82, Buffer.from(name)), tlv(0x87, Buffer.from([127, 0, 0, 1])));
  const body = sequence(
    tlv(0xa0, integer(2)),
    integer(1),
    ecdsaWithSha256,
    issuer,
    sequence(time(Date.UTC(years[0])), time(untilMs ?? Date.UTC(years[1]))),
    issuer,
    publicKey,
    tlv(0xa3, sequence(sequence(subjectAltName, tlv(0x04, names)))),
  );
  const signature = sign("sha256", body, createPrivateKey(privateKey));
  const bits = tlv(0x03, Buffer.concat([Buffer.from([0]), signature]));
  return { certificate: pem(sequence(body, ecdsaWithSha256, bits)), key: privateKey };
}

function tlv(tag: number, value: Buffer): Buffer {
  const { length } = value;
  // DER requires the shortest form of a length.
  const long = length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.from([tag, ...(length < 0x80 ? [length] : long)]), value]);
}

function sequence(...parts: Buffer[]): Buffer {
  return tlv(0x30, Buffer.concat(parts));
}

function integer(value: number): Buffer {
  return tlv(0x02, Buffer.from([value]));
}

function time(ms: number): Buffer {
  return tlv(0x18, Buffer.from(new Date(ms).toISOString().replace(/[-T:]|\.\d+/g, "")));
}

function identifier(hex: string): Buffer {
  return tlv(0x06, Buffer.from(hex, "hex"));
}

const commonName = identifier("550403");
const subjectAltName = identifier("551d11");
const ecdsaWithSha256 = sequence(identifier("2a8648ce3d040302"));

function pem(der: Buffer): string {
  const lines = der.toString("base64").match(/.{1,64}/g) ?? [];
  return ["-----BEGIN CERTIFICATE-----", ...lines, "-----END CERTIFICATE-----", ""].join("\n");
}
