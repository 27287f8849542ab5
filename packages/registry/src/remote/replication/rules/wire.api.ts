// Converts the rules of a project from and to the form in which registries exchange them.

import { err, ok } from "@sampan/env";
import type { Signer } from "@sampan/trust/model";
import { compileLazily } from "../../../access/index.ts";
import {
  type ApiProjectRules,
  apiAllowlist,
  emptyAllowlist,
  initialPolicySettings,
  projectRulesSchema,
  readSettings,
} from "../../../base/index.ts";
import { parseSignerRequest, signerRequestOf } from "../../../security/index.ts";
import type { Wire } from "./sync.ts";

const validate = compileLazily({ schema: projectRulesSchema, method: "GET", url: "" });
const initial: Readonly<Record<string, string>> = initialPolicySettings;

export const wire: Wire = {
  format: ({ origin, name, roots, rules }) => ({
    origin,
    project_name: name,
    roots: [...roots],
    visibility: rules.visibility,
    // A registry of the previous release refuses a setting that it does not know only if that is in use.
    metadata: Object.fromEntries(
      Object.entries(rules.metadata).filter(([key, value]) => value !== initial[key]),
    ),
    cve_allowlist: apiAllowlist({
      id: 0,
      cveAllowlist: rules.allowlist,
      createdMs: 0,
      updatedMs: 0,
    }),
    signers: rules.signers.map(signerRequestOf),
    accepts_any_signature: rules.acceptsAny,
  }),

  async parse(json) {
    if (validate(json) !== true) return err("they do not have the expected form");
    const body = json as ApiProjectRules;
    const unknown = Object.keys(body.metadata).find((key) => !Object.hasOwn(initial, key));
    if (unknown !== undefined) return err(`unknown setting ${unknown}; upgrade this registry`);
    const settings = readSettings(
      { metadata: body.metadata, cve_allowlist: body.cve_allowlist ?? {} },
      null,
    );
    if (!settings.ok) return settings;
    const signers: Signer[] = [];
    for (const request of body.signers) {
      const signer = await parseSignerRequest(request);
      if (!signer.ok) return signer;
      signers.push(signer.value);
    }
    const { metadata, cveAllowlist: allowlist = emptyAllowlist } = settings.value;
    const acceptsAny = body.accepts_any_signature === true && signers.length === 0;
    return ok({
      origin: body.origin,
      name: body.project_name,
      roots: body.roots.map(({ origin, hops }) => ({ origin, hops })),
      rules: { visibility: body.visibility, metadata, allowlist, signers, acceptsAny },
    });
  },
};
