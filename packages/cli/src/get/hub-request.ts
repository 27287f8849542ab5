// Completes an `hf://` URL with the endpoint and the token that huggingface_hub would use.

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { type HubRequest, invalidHubUrl, parseHubUrl } from "@sampan/server/dfget";
import { CommandFailure } from "../failure.ts";
import { cleanSecret } from "../input.ts";
import type { Terminal } from "../terminal.ts";

export const hubFlags = ["hfRevision", "hfToken", "hfBaseUrl"] as const;
export type HubFlag = (typeof hubFlags)[number];

/** `text` returns a flag or its DFGET_* variable. */
export async function readHubRequest(
  url: URL,
  text: (name: HubFlag) => string | undefined,
  environment: Terminal["environment"],
): Promise<HubRequest> {
  const location = parseHubUrl(url.href);
  if (location === null) throw new CommandFailure(invalidHubUrl, 2);
  const revision = text("hfRevision") || location.revision;
  if (location.revision !== null && location.revision !== revision) {
    throw new CommandFailure("the URL and --hf-revision name different revisions", 2);
  }
  const base =
    text("hfBaseUrl") ?? (environment["HF_ENDPOINT"]?.trim() || "https://huggingface.co");
  if (!/^https?:\/\/[^?#]+$/i.test(base) || !URL.canParse(base)) {
    throw new CommandFailure("--hf-base-url or HF_ENDPOINT must be an http or https URL", 2);
  }
  const token =
    text("hfToken") ?? cleanSecret(environment["HF_TOKEN"]) ?? (await savedToken(environment));
  const endpoint = new URL(base).href.replace(/\/+$/, "");
  return { ...location, revision, endpoint, token: token.trim() || null };
}

/** Returns the token that `hf auth login` saved, or an empty string. */
async function savedToken(environment: Terminal["environment"]): Promise<string> {
  const { HOME, XDG_CACHE_HOME, HF_HOME, HF_TOKEN_PATH, HF_HUB_DISABLE_IMPLICIT_TOKEN } =
    environment;
  if (/^(1|on|yes|true)$/i.test(HF_HUB_DISABLE_IMPLICIT_TOKEN ?? "")) return "";
  const user = HOME || environment["USERPROFILE"];
  const cache = XDG_CACHE_HOME || (user && join(user, ".cache"));
  const home = HF_HOME || (cache && join(cache, "huggingface"));
  const path = HF_TOKEN_PATH || (home && join(home, "token"));
  return path ? await readFile(path, "utf8").catch(() => "") : "";
}
