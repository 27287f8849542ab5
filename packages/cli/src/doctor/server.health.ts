// The findings that `sampan doctor` raises if the server cannot report its own.

import type { CheckInfo } from "@sampan/env/health";

export const serverUnreachable: CheckInfo = {
  name: "server-unreachable",
  severity: "error",
  description: "No registry responds to `sampan doctor` within 4 s.",
  remedy: "Start the server, or correct the URL or the proxy's upstream.",
};

export const serverNotReady: CheckInfo = {
  name: "server-not-ready",
  severity: "error",
  description: "The registry is not ready, or does not return its findings within 8 s.",
  remedy: "Read the server's log for the cause. Restart the server if it has failed.",
};

export const loginRejected: CheckInfo = {
  name: "login-rejected",
  severity: "error",
  description: "The registry rejects the credentials of `sampan doctor`.",
  remedy: "Log in again with `sampan login`.",
};
