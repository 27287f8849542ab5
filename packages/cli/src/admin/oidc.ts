// `sampan oidc`: tests the connection to an OpenID Connect provider.

import { CommandFailure } from "../failure.ts";
import { api } from "./client/paths.ts";
import { printDone } from "./client/results.ts";
import { type Noun, verb } from "./client/verb.ts";

interface Current {
  readonly oidc_endpoint?: { readonly value: string };
  readonly oidc_verify_cert?: { readonly value: boolean };
}

const ping = verb<{ insecure?: boolean }>({
  name: "ping",
  words: { "[URL]": "the provider's issuer URL (default: oidc_endpoint)" },
  description: "Test the connection from the registry to an OIDC provider.",
  options: [{ flags: "--insecure", means: "do not verify the provider's certificate" }],
  notes: "The test reads the discovery document. It does not check the client secret.",
  examples: ["sampan oidc ping", "sampan oidc ping https://login.example.com/realms/staff"],
  async run(call, given?: string) {
    const current: Current =
      given === undefined
        ? ((await call.server.demand("GET", api`/configurations`)).body as Current)
        : {};
    const url = given ?? current.oidc_endpoint?.value ?? "";
    if (url === "") {
      throw new CommandFailure("oidc_endpoint is not set; set it, or give the provider's URL", 2);
    }
    const verifies = call.options.insecure !== true && current.oidc_verify_cert?.value !== false;
    await call.server.demand("POST", api`/system/oidc/ping`, { url, verify_cert: verifies });
    printDone(call, { text: `the OIDC provider at ${url} is reachable`, json: { url } });
  },
});

export const oidcNoun: Noun = {
  name: "oidc",
  description: "Test an OpenID Connect login provider.",
  verbs: [ping],
};
