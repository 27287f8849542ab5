// `sampan project policy`: shows and changes a project's scan settings and pull policies.

import { type ApiProject, isEnforced } from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { api } from "../client/paths.ts";
import { printObject } from "../client/results.ts";
import { verb } from "../client/verb.ts";
import { requiresSignatures, warnOfMissingSigners } from "../signing/warnings.ts";
import {
  flagsOf,
  formatHours,
  metadataOf,
  type PolicyOptions,
  policyOptions,
  switches,
} from "./policy-options.ts";

export const policyVerb = verb<PolicyOptions>({
  name: "policy",
  words: { "<PROJECT>": "the project name" },
  description:
    "Show or change a project's scan settings and pull policies. The policies deny vulnerable or " +
    "unsigned images. Settings that you do not name stay as they are.",
  options: policyOptions,
  notes: `A policy that is turned on for the first time gets --strict-coverage and
--unrated auto. That blocks a finding without a rating only if its distribution
rates none of its advisories, as SUSE does.
--severity none blocks every finding.
To exempt vulnerabilities, use: sampan allowlist add, or sampan vex add
To choose whose signatures count, use: sampan trust add`,
  examples: [
    "sampan project policy team-a",
    "sampan project policy team-a --auto-scan --block --severity high",
    "sampan project policy team-a --fixable-only --grace 7d --no-audit-only",
    "sampan project policy team-a --require-cosign",
  ],
  async run(call, name) {
    const { server, terminal } = call;
    const path = api`/projects/${name}`;
    const change = metadataOf(call.options);
    const isChange = Object.keys(change).length > 0;
    if (isChange) await server.demand("PUT", path, { metadata: change });
    const project = (await server.demand("GET", path)).body as Partial<ApiProject>;
    const metadata: Readonly<Record<string, string | undefined>> = project.metadata ?? {};
    // A policy that is off shows what turning it on would give.
    const isNew = metadata["prevent_vul"] !== "true";
    const defaults: Readonly<Record<string, boolean>> = {
      reuse_sys_cve_allowlist: true,
      prevent_vul_strict_coverage: isNew,
    };
    const isOn = (key: string): boolean => (metadata[key] ?? String(defaults[key])) === "true";
    const unrated = metadata["prevent_vul_unrated"] ?? (isNew ? "auto" : "allow");
    const severity = metadata["severity"] ?? "none";
    const hours = Number(metadata["prevent_vul_grace_hours"] ?? 0);
    const { minimums } = project;
    const stateOf = (key: string): string => {
      if (isOn(key)) return "on";
      return isEnforced(minimums, key) ? "on, by the system's minimums" : "off";
    };
    printObject(call, {
      title: name,
      facts: {
        ...Object.fromEntries(switches.map((row) => [row.name, stateOf(row.key)])),
        severity: severity === "none" ? "any finding" : `${severity} or higher`,
        unrated,
        grace: hours === 0 ? "none" : formatHours(hours),
        minimums: flagsOf(minimums?.metadata).replace(/.+/, "$& (for all projects, in addition)"),
      },
      json: {
        ...Object.fromEntries(switches.map(({ key }) => [key, isOn(key)])),
        severity,
        prevent_vul_unrated: unrated,
        prevent_vul_grace_hours: hours,
        ...(minimums && { minimums: minimums.metadata }),
      },
    });
    // The server accepts a setting that the project already had.
    const fixed = switches.find(({ key }) => change[key] === "false" && isEnforced(minimums, key));
    if (fixed !== undefined) {
      throw new CommandFailure(
        `cannot turn off --${fixed.name}: the system's minimums require it; see: sampan policy minimums show`,
      );
    }
    const warn = (text: string) => terminal.err(`warning: ${text}\n`);
    if (isOn("prevent_vul") && stateOf("auto_scan") === "off") {
      warn(
        "a new image violates the policy until it is scanned; to scan on push, pass --auto-scan",
      );
    }
    const wantsCoverage = isOn("prevent_vul") && !isOn("prevent_vul_allow_not_covered");
    if (wantsCoverage && !isOn("prevent_vul_strict_coverage")) {
      warn(
        "end-of-life releases, unreadable files and unrecognised software are only reported; " +
          "to deny such images, pass --strict-coverage",
      );
    }
    const hasThreshold = isOn("prevent_vul") && severity !== "none";
    if (hasThreshold && unrated === "allow") {
      warn(
        "findings without a severity rating do not block, and SUSE and openSUSE rate none; " +
          "to change that, pass --unrated auto or --unrated block",
      );
    } else if (
      hasThreshold &&
      unrated === "auto" &&
      ("severity" in change || "prevent_vul" in change)
    ) {
      warn(
        "findings without a severity rating do not block, although they may be severe, unless " +
          "their whole distribution is unrated; --unrated block blocks them all",
      );
    }
    const setsRule = Object.keys(change).some((key) => /^(prevent_vul_|severity)/.test(key));
    if (setsRule && !isOn("prevent_vul")) {
      const state = isEnforced(minimums, "prevent_vul")
        ? "checked only by the minimums"
        : "not checked";
      warn(`pulls are ${state} until you pass --block`);
    }
    if (change["content_trust_audit_only"] === "true" && !requiresSignatures(project)) {
      warn("signatures are not checked until you pass --require-cosign or --require-notation");
    }
    await warnOfMissingSigners(call, project);
  },
});
