// Finds required signatures that any key can give, or that none can.

import type { HealthCheck, Problem } from "@sampan/env/health";
import type { Reader, Store } from "@sampan/kv/txn";
import type { SignatureFormat } from "@sampan/trust/model";
import { allProjects, isEnforced, readMinimums, withSnapshot } from "../../base/index.ts";
import { readTrustedFormats } from "./signers.store.ts";

const intervalMs = 10 * 60_000;
const formats = {
  cosign: { setting: "enable_content_trust_cosign", flags: "--key cosign.pub" },
  notation: { setting: "enable_content_trust", flags: "--certificate root.pem --subject SUBJECT" },
} as const;

/** A project that enforces signatures of a format for which it has no signer. */
interface Lack {
  readonly project: string;
  readonly format: SignatureFormat;
  readonly acceptsAny: boolean;
  /** True if the minimums require the format, so that a signer of the system is the remedy. */
  readonly isMinimum: boolean;
}

async function findLacks(reader: Reader): Promise<Lack[]> {
  const [minimums, { system, projects }] = await Promise.all([
    readMinimums(reader),
    readTrustedFormats(reader),
  ]);
  const lacks: Lack[] = [];
  for await (const project of allProjects(reader)) {
    if (project.virtualOf !== undefined) continue;
    const own = projects.get(project.id);
    for (const format of ["cosign", "notation"] as const) {
      const isMinimum = isEnforced(minimums, formats[format].setting);
      if (!isMinimum && !isEnforced(project, formats[format].setting)) continue;
      const isOverruled = isMinimum && system?.verified.includes(format);
      if (system?.signed.includes(format) || (!isOverruled && own?.signed.includes(format)))
        continue;
      const acceptsAny = !system?.verified.length && !own?.verified.length;
      lacks.push({ project: project.name, format, acceptsAny, isMinimum });
    }
  }
  return lacks;
}

/** All projects that lack a signer for one minimum share a finding. */
async function findProblems(store: Store, acceptsAny: boolean): Promise<Problem[]> {
  const effect = acceptsAny ? "a signature by any key passes" : "every image is denied";
  const problems = new Map<string, Problem>();
  for (const lack of await withSnapshot(store, findLacks)) {
    const { project, format, isMinimum } = lack;
    const object = `${isMinimum ? "(minimums)" : project} ${format}`;
    if (lack.acceptsAny !== acceptsAny || problems.has(object)) continue;
    const cause = isMinimum
      ? `The minimums require ${format} signatures, but projects such as ${project} trust`
      : `Project ${project} requires ${format} signatures, but trusts`;
    const scope = isMinimum ? "" : ` --project ${project}`;
    problems.set(object, {
      object,
      message: `${cause} no ${format} signer, so ${effect}.`,
      remedy: `Add a signer with \`sampan trust add NAME${scope} ${formats[format].flags}\`.`,
      page: isMinimum ? "/admin/security/signers" : `/projects/${project}/signers`,
    });
  }
  return [...problems.values()];
}

export const signerChecks: readonly HealthCheck<Store>[] = [
  {
    name: "signatures-without-signer",
    title: "Any key can sign images",
    severity: "warning",
    description: "Signatures are required, but no signer is trusted, so any key passes.",
    remedy: "Add a signer with `sampan trust add`.",
    intervalMs,
    run: (store) => findProblems(store, true),
  },
  {
    name: "signatures-deny-all",
    title: "No signature can be trusted",
    severity: "warning",
    description:
      "No image has a trusted signature, because the required format's last signer was removed " +
      "or only the other format has one.",
    remedy: "Add a signer with `sampan trust add`.",
    intervalMs,
    run: (store) => findProblems(store, false),
  },
];
