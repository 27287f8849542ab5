// Writes the certificate of one intercepted host. It is loaded only if the proxy has a CA.

import type { KeyObject, X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { AsnConvert } from "@peculiar/asn1-schema";
import * as x509 from "@peculiar/asn1-x509";
import type { Random } from "@sampan/env";
import {
  commonName,
  ecdsaWithSha256,
  extension,
  keyInfo,
  serialNumber,
  signCertificate,
} from "../identity/certificate-writer.ts";

const rsaWithSha256 = "1.2.840.113549.1.1.11";

export interface HostCertificateOptions {
  readonly host: string;
  readonly publicKey: KeyObject;
  readonly authority: X509Certificate;
  readonly authorityKey: KeyObject;
  readonly fromMs: number;
  readonly untilMs: number;
}

/** Returns the certificate as PEM. */
export function writeHostCertificate(random: Random, options: HostCertificateOptions): string {
  const { host, authorityKey } = options;
  const issuer = AsnConvert.parse(options.authority.raw, x509.Certificate).tbsCertificate;
  const name = new x509.GeneralName(isIP(host) === 0 ? { dNSName: host } : { iPAddress: host });
  const optional = { critical: false };
  const extensions = [
    extension(x509.id_ce_basicConstraints, new x509.BasicConstraints({ cA: false })),
    extension(x509.id_ce_keyUsage, new x509.KeyUsage(x509.KeyUsageFlags.digitalSignature)),
    extension(x509.id_ce_extKeyUsage, new x509.ExtendedKeyUsage([x509.id_kp_serverAuth]), optional),
    extension(x509.id_ce_subjectAltName, new x509.SubjectAlternativeName([name]), optional),
  ];
  // Strict validators, such as Python's, require the identifier of the issuer's key.
  const stated = issuer.extensions?.find(
    ({ extnID }) => extnID === x509.id_ce_subjectKeyIdentifier,
  );
  if (stated !== undefined) {
    const keyIdentifier = AsnConvert.parse(stated.extnValue, x509.SubjectKeyIdentifier);
    const identifier = new x509.AuthorityKeyIdentifier({ keyIdentifier });
    extensions.push(extension(x509.id_ce_authorityKeyIdentifier, identifier, optional));
  }
  const value = new x509.AttributeValue({ utf8String: "Sampan HTTP proxy" });
  const subject = [new x509.AttributeTypeAndValue({ type: commonName, value })];
  const isRsa = authorityKey.asymmetricKeyType === "rsa";
  const certificate = new x509.TBSCertificate({
    version: x509.Version.v3,
    serialNumber: serialNumber(random),
    signature: new x509.AlgorithmIdentifier(
      isRsa ? { algorithm: rsaWithSha256, parameters: null } : { algorithm: ecdsaWithSha256 },
    ),
    issuer: issuer.subject,
    validity: new x509.Validity({
      notBefore: new Date(options.fromMs),
      notAfter: new Date(options.untilMs),
    }),
    subject: new x509.Name([new x509.RelativeDistinguishedName(subject)]),
    subjectPublicKeyInfo: keyInfo(options.publicKey),
    extensions: new x509.Extensions(extensions),
  });
  return signCertificate(certificate, authorityKey);
}
