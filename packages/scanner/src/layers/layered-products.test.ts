import assert from "node:assert/strict";
import { test } from "node:test";
import { assessCoverage } from "../coverage/assess.ts";
import type { Inventory } from "../model.ts";
import { osRelease } from "../testing/layers.ts";
import { rpmHeader, rpmSqlite } from "../testing/rpm.ts";
import { inventoryOf } from "../testing/tar-layer.ts";
import { layeredProducts } from "./layered-products.ts";

test("a repository's name gives its product, and RHEL's own give none", () => {
  const expected = {
    "rhel-9-for-x86_64-baseos-rpms": "",
    "rhel-9-for-aarch64-appstream-eus-source-rpms__9_dot_4": "",
    "ubi-8-for-s390x-appstream-rpms__8": "",
    "rhel-7-server-rpms": "",
    "rhel-7-for-power-le-optional-rpms": "",
    "codeready-builder-for-rhel-9-ppc64le-rpms": "",
    "rhocp-4.14-for-rhel-9-x86_64-rpms": "openshift:4.14",
    "rhel-7-server-ose-3.11-rpms": "openshift:3.11",
    "ansible-automation-platform-2.4-for-rhel-8-x86_64-rpms": "ansible_automation_platform:2.4",
    "jb-eap-7.4-for-rhel-8-x86_64-rpms": "jboss_enterprise_application_platform:7.4",
    "rhel-server-rhscl-7-rpms": "rhel_software_collections:3 rhel_software_collections:2",
    "rhel-7-server-extras-rpms": "rhel_extras:7",
  };
  for (const [name, ids] of Object.entries(expected)) {
    const products = layeredProducts([{ cpes: [], contentSets: [name] }], []);
    assert.equal(products.map(({ id }) => id).join(" "), ids, name);
  }
});

async function system(release = "1.el9") {
  const header = rpmHeader({ 1000: "tool", 1001: "1.0", 1002: release });
  return {
    "etc/os-release": osRelease("rhel", "9.4"),
    "var/lib/rpm/rpmdb.sqlite": await rpmSqlite([header]),
  };
}

const sets = (...names: string[]) => ({
  "usr/share/buildinfo/content-sets.json": JSON.stringify({ content_sets: names }),
});
const label = (id: string) => ({
  "root/buildinfo/labels.json": JSON.stringify({ cpe: `"cpe:/a:redhat:${id}::el9"` }),
});
const baseos = "rhel-9-for-x86_64-baseos-rpms";

/** Returns the gaps that are open now, if the feed has RHEL 9 and these products. */
function gaps(inventory: Inventory, ...ids: string[]): string {
  const releases = new Set(["enterprise_linux:9", ...ids].map((id) => `Red Hat:${id}`));
  const feed = { releases, whyNotLoaded: () => undefined, hasAdvisories: () => undefined };
  return assessCoverage(inventory, feed)
    .notCovered.flatMap((gap) => (typeof gap === "string" ? gap : gap.fromMs ? [] : gap.reason))
    .join("; ");
}

test("a product without advisories is a gap, also if a later build replaced its files", async () => {
  const storage = {
    ...sets("rhceph-6-tools-for-rhel-9-x86_64-rpms"),
    ...label("ceph_storage:6.1"),
  };
  const image = await inventoryOf(await system(), storage, { ...sets(baseos), ...label("ui:1") });
  assert.match(gaps(image), /^Red Hat's rpms are not covered for the repository rhceph-6-[^;]+$/);
  assert.equal(gaps(image, "ceph_storage:6.1"), "");
});

test("without a list of repositories, the label or an rpm's release names the product", async () => {
  assert.match(gaps(await inventoryOf(await system(), label("ui:1"))), /the product ui:1/);
  assert.equal(gaps(await inventoryOf(await system(), label("enterprise_linux:9"))), "");
  const openShift = await inventoryOf(await system("1.rhaos4.14.el9"), sets(baseos));
  assert.match(gaps(openShift), /the product that tool 1.0-1.rhaos4.14.el9 comes from/);
  assert.equal(gaps(openShift, "openshift:4.14"), "");
  const ansible = await system("1.el9ap");
  const platform = "ansible_automation_platform:2.4";
  assert.match(gaps(await inventoryOf(ansible), platform), /1.0-1.el9ap/);
  assert.equal(gaps(await inventoryOf(ansible, label(platform)), platform), "");
});

test("damaged build information is a gap", async () => {
  const image = await inventoryOf(await system(), { "root/buildinfo/labels.json": "{" });
  assert.match(gaps(image), /cannot read the build information/);
});
