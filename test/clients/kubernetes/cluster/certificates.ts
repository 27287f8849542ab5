// Issues server certificates from the cluster's CA.

import { mkdtemp } from "node:fs/promises";
import { isIP } from "node:net";
import { join } from "node:path";
import { run } from "../../../harness/command.ts";
import type { ClusterFiles } from "./layout.ts";

/** Returns the paths of the PEM files. `hosts` are DNS names and IP addresses. */
export async function issueServerCertificate(
  files: ClusterFiles,
  hosts: readonly string[],
  subject = "/CN=server",
): Promise<{ certificate: string; key: string }> {
  const folder = await mkdtemp(join(files.certificates, "server-"));
  const certificate = join(folder, "tls.crt");
  const key = join(folder, "tls.key");
  const names = hosts.map((host) => `${isIP(host) === 0 ? "DNS" : "IP"}:${host}`);
  const args = [
    ...["req", "-x509", "-config", "openssl.conf", "-CA", "root.pem", "-CAkey", "root.key"],
    ...["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-subj", subject],
    ...["-addext", `subjectAltName=${names.join(",")}`, "-out", certificate, "-keyout", key],
  ];
  await run("openssl", args, { directory: files.certificates });
  return { certificate, key };
}
