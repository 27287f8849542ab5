// Above 200 groups, Entra ID puts an overage claim in the token in place of the groups, and the client
// must ask Microsoft Graph. The claim's own URL is not used, because it may name the retired Azure AD
// Graph. The discovery document has the host for the tenant's cloud.

import { type Env, err, IoError, ok, type Result } from "@sampan/env";
import { tryParseJsonObject } from "@sampan/env/parse";
import { reportedGroupsMax } from "../groups/group.core.ts";
import { type IssuerFailure, type IssuerMetadata, type Issuers, issuerLimits } from "./issuers.ts";

/** Includes nested groups, as the claim does, and needs only the permission User.Read. */
const firstPage = "/v1.0/me/transitiveMemberOf?$select=id&$top=999";

/** `invalid` means that an administrator must change the set-up. */
export type FetchedGroups = Result<string[], IssuerFailure>;

/** Returns the object IDs of the user's groups. If any page fails, it returns none of them. */
export async function fetchGraphGroups(
  env: Env,
  issuers: Issuers,
  metadata: IssuerMetadata,
  accessToken: string,
): Promise<FetchedGroups> {
  const host = metadata["msgraph_host"];
  let url = URL.parse(`${new URL(metadata.issuer).protocol}//${host}${firstPage}`);
  if (typeof host !== "string" || url === null) {
    return err({ code: "invalid", message: "the discovery document has no msgraph_host" });
  }
  const { origin } = url;
  const headers = { authorization: `Bearer ${accessToken}`, accept: "application/json" };
  const endMs = env.clock.monotonic() + issuerLimits.requestMs;
  const ids: string[] = [];
  while (env.clock.monotonic() < endMs) {
    if (url?.origin !== origin) return unavailable("linked to a page on another host");
    let response: Response;
    try {
      response = await issuers.fetch(url.href, { method: "GET", headers });
    } catch (error) {
      if (!(error instanceof IoError)) throw error;
      return unavailable(`is unreachable: ${error.message}`);
    }
    const { status } = response;
    if (status >= 400 && status < 500 && status !== 408 && status !== 429) {
      return err({ code: "invalid", message: `Microsoft Graph returned status ${status}` });
    }
    const { value, "@odata.nextLink": next } = tryParseJsonObject(await response.text()) ?? {};
    if (status !== 200 || !Array.isArray(value)) {
      return unavailable(`returned status ${status} without a list of groups`);
    }
    for (const entry of value) {
      const isUnit = entry?.["@odata.type"] === "#microsoft.graph.administrativeUnit";
      if (typeof entry?.id === "string" && !isUnit) ids.push(entry.id);
    }
    if (typeof next !== "string" || ids.length >= reportedGroupsMax) {
      return ok(ids.slice(0, reportedGroupsMax));
    }
    url = URL.parse(next);
  }
  return unavailable(`did not list all groups within ${issuerLimits.requestMs} ms`);
}

function unavailable(what: string): FetchedGroups {
  return err({ code: "unavailable", message: `Microsoft Graph ${what}` });
}
