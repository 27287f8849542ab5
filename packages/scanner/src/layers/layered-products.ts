// Finds Red Hat's products on top of RHEL, such as OpenShift and Ansible. OSV files their errata under
// each product's CPE. Red Hat's map from repositories to CPEs is not part of the feed, so the product is
// derived from the repository's name. A wrong guess finds no advisories and becomes a gap.

import type { BuildInformation } from "../detectors/detector.ts";
import type { LayeredProduct, Package } from "../model.ts";

/** The CPEs of RHEL itself, with or without extended support. */
const rhelProduct = /^(?:enterprise_linux(?:_eus)?|rhel_(?:eus|e4s|aus|tus|els)):/;
/** The parts of a repository's name that give RHEL's release, the architecture or the kind of content. */
const platformParts = [
  "(?:for-)?(?:rhel|ubi)(?:-server)?-?\\d*|for|(?<!web-)server",
  "x86_64|aarch64|ppc64le|s390x|power-(?:le|9)|system-z|arm-64",
  "eus|e4s|aus|tus|els|beta|source|debug|rpms|multi",
];
const platform = new RegExp(`\\b(?:${platformParts.join("|")})\\b`, "g");
/** The errata of these repositories are filed under RHEL. */
const rhelRepositories = [
  "|baseos|appstream|codeready-builder|optional|supplementary|fast-datapath",
  "highavailability|ha|resilientstorage|rs|rt|nfv|sap(?:-\\w+)?",
];
const rhelRepository = new RegExp(`^(?:${rhelRepositories.join("|")})$`);

/** The products whose CPE is not just the name of their repository. */
const productNames = new Map([
  ["rhocp", "openshift"],
  ["ose", "openshift"],
  ["rhocp-ironic", "openshift_ironic"],
  ["rhceph", "ceph_storage"],
  ["jb-eap", "jboss_enterprise_application_platform"],
  ["jws", "jboss_enterprise_web_server"],
  ["jb-coreservices", "jboss_core_services"],
  ["rh-sso", "red_hat_single_sign_on"],
  ["ansible", "ansible_engine"],
  ["ansible-developer", "ansible_automation_platform_developer"],
  ["ansible-inside", "ansible_automation_platform_inside"],
  ["cnv", "container_native_virtualization"],
  ["dotnet", "rhel_dotnet"],
]);
const softwareCollections = "rhel_software_collections:3";

/** Returns the products in a fixed order, each once. */
export function layeredProducts(
  builds: readonly BuildInformation[],
  packages: readonly Package[],
): LayeredProduct[] {
  const labelled = builds
    .flatMap(({ cpes }) => cpes)
    .flatMap((cpe) => /^cpe:\/[oa]:redhat:([^:]+:[^:]*)/.exec(cpe)?.[1] ?? [])
    .filter((id) => !rhelProduct.test(id));
  const contentSets = [...new Set(builds.flatMap((build) => build.contentSets))];
  const found = new Map<string, LayeredProduct>();
  // Many products have no rpms, and so no advisories. The repositories of the build show which do.
  for (const id of labelled) {
    found.set(id, contentSets.length > 0 ? { id } : { id, evidence: `the product ${id}` });
  }
  const add = (guess: string | null, evidence: string): void => {
    if (guess === null) return;
    // A repository's name may have only the start of the version: rhceph-6 for ceph_storage:6.1.
    const start = guess.endsWith(":") ? guess : `${guess}.`;
    const id = labelled.find((each) => each.startsWith(start)) ?? guess;
    if (found.get(id)?.evidence === undefined) found.set(id, { id, evidence });
  };
  for (const name of contentSets) add(productOfRepository(name), `the repository ${name}`);
  for (const pkg of packages) {
    const guess = pkg.type === "rpm" ? productOfPackage(pkg) : null;
    const isKnown = guess?.endsWith(":") && [...found.keys()].some((id) => id.startsWith(guess));
    if (!isKnown) add(guess, `the product that ${pkg.name} ${pkg.version} comes from`);
  }
  // Errata from before 2018 name the second release of the same repository.
  const earlier = "rhel_software_collections:2";
  if (found.has(softwareCollections) && !found.has(earlier)) found.set(earlier, { id: earlier });
  return [...found.values()];
}

/** `ocp-tools-4.15-for-rhel-9-x86_64-rpms` gives `ocp_tools:4.15`. Returns null for RHEL's own. */
function productOfRepository(contentSet: string): string | null {
  const [repository = ""] = contentSet.replaceAll("_dot_", ".").split("__");
  const rest = repository.replace(platform, "").split("-").filter(Boolean).join("-");
  if (rhelRepository.test(rest)) return null;
  if (/^rhscl\b/.test(rest)) return softwareCollections;
  if (rest === "extras") return "rhel_extras:7";
  const [, name = rest, version = ""] = /^(.+?)-(\d[\d.]*)(?:-|$)/.exec(rest) ?? [];
  return `${productNames.get(name) ?? name.replaceAll("-", "_")}:${version}`;
}

/** The products that mark their builds, as in `1.el9ap`. The mark has no version. */
const releaseTags = new Map([
  ["ap", "ansible_automation_platform:"],
  ["ae", "ansible_engine:"],
  ["sat", "satellite:"],
  ["ost", "openstack:"],
  ["cp", "ceph_storage:"],
  ["eap", "jboss_enterprise_application_platform:"],
  ["jws", "jboss_enterprise_web_server:"],
  ["jbcs", "jboss_core_services:1"],
  ["sso", "red_hat_single_sign_on:"],
]);

/** An image that was built on UBI has no build information about the rpms that it added. */
function productOfPackage({ name, version }: Package): string | null {
  const openShift = /\.rhaos(\d+\.\d+)/.exec(version)?.[1];
  if (openShift !== undefined) return `openshift:${openShift}`;
  if (/^(?:rh|devtoolset)-/.test(name) && /\.el[67]/.test(version)) return softwareCollections;
  return releaseTags.get(/\.el\d+([a-z]+)/.exec(version)?.[1] ?? "") ?? null;
}
