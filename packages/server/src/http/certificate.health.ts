// Checks the certificate that the registry serves, which differs from the file after a failed reload.

import { X509Certificate } from "node:crypto";
import type { Clock } from "@sampan/env";
import { type HealthCheck, roughDuration } from "@sampan/env/health";
import type { CertificateReload } from "./certificate-reload.ts";

const noticeMsMax = 14 * 86_400_000;
/** Automatic renewal usually happens with a third of the lifetime left, however short that is. */
const noticeShare = 1 / 5;

export interface CertificateDeps {
  readonly clock: Pick<Clock, "now">;
  /** Returns null if TLS is off. */
  readonly certificate: CertificateReload | null;
}

export const certificateExpiry: HealthCheck<CertificateDeps> = {
  name: "tls-certificate-expiry",
  title: "Expiry of the TLS certificate",
  severity: "error",
  description:
    "The server's certificate has under 14 days and a fifth of its lifetime left. " +
    "An error if it is not valid now.",
  remedy: "Replace the files of the certificate and its key.",
  isLocal: true,
  run({ clock, certificate }) {
    const served = certificate?.served();
    if (served === undefined) return [];
    const { validFrom, validTo } = new X509Certificate(served.pem);
    const [fromMs, toMs, nowMs] = [Date.parse(validFrom), Date.parse(validTo), clock.now()];
    const remedy =
      "Replace this file and its key with a valid pair. " +
      "The registry loads them without a restart, or logs why it cannot.";
    const about = { object: served.path, remedy };
    if (nowMs < fromMs) {
      return [{ ...about, message: `The TLS certificate is not valid before ${validFrom}.` }];
    }
    if (nowMs >= toMs) {
      return [{ ...about, sinceMs: toMs, message: `The TLS certificate expired on ${validTo}.` }];
    }
    const sinceMs = toMs - Math.min(noticeMsMax, (toMs - fromMs) * noticeShare);
    if (nowMs < sinceMs) return [];
    const message = `The TLS certificate expires in ${roughDuration(toMs - nowMs)}, on ${validTo}.`;
    return [{ ...about, severity: "warning", sinceMs, message }];
  },
};
