import assert from "node:assert/strict";
import { test } from "node:test";
import { type Distribution, type Package, ScanError, unknownVersion } from "../model.ts";
import {
  brief,
  cves,
  entry,
  fixedIn,
  location,
  match,
  modified,
  os,
  range,
  record,
  rpm,
} from "../testing/matching.ts";
import { ecosystemsOf, lookupKeysOf, parseOsv, releasesOf, startMatch } from "./index.ts";

const critical3 = "CVSS:3.1/AV:N/AC:L/PR:N/UI:N/S:U/C:H/I:H/A:H";
const critical4 = "CVSS:4.0/AV:N/AC:L/AT:N/PR:N/UI:N/VC:H/VI:H/VA:H/SC:N/SI:N/SA:N";
const cvss = (...vectors: string[]) => ({ severity: vectors.map((score) => ({ score })) });
const npm = (version: string): Package => ({ type: "npm", name: "a", version });

test("range events are sorted, 0 is below everything and last_affected is inclusive", () => {
  const events = "last_affected=3.0.0 fixed=1.0.0 introduced=2.0.0 introduced=0";
  const records = [record("X-1", [entry("npm", "a", events, { versions: ["0.5.0", "5.0.0"] })])];
  const versions = ["0.0.0-a", "1.0.0", "2.0.0", "3.0.0", "3.0.1", "5.0.0"];
  assert.deepEqual(
    versions.map((version) => brief(npm(version), null, records).join()),
    ["X-1 Unknown 1.0.0", "", "X-1 Unknown null", "X-1 Unknown null", "", "X-1 Unknown null"],
  );
  assert.deepEqual(parseOsv(records[0], "npm")?.affected[0]?.versions, ["5.0.0"]);
});

test("GIT ranges and invalid bounds are skipped, and their siblings still count", () => {
  const ranges = [
    range("introduced=0 fixed=abc", "GIT"),
    range("introduced=0 fixed=unknown introduced=2.0 fixed=2.5"),
  ];
  const counts = { invalidBounds: 0 };
  const parsed = parseOsv(record("X", [entry("PyPI", "A_b.c", "", { ranges })]), "PyPI", counts);
  assert.deepEqual(parsed?.affected, [
    { key: "PyPI|a-b-c", ranges: [{ introduced: "2.0", fixed: "2.5" }] },
  ]);
  assert.equal(counts.invalidBounds, 1);
  assert.deepEqual(lookupKeysOf({ type: "pypi", name: "a.B-c", version: "1" }, null), [
    "PyPI|a-b-c",
  ]);
});

test("GitHub's last known affected version closes an open range", () => {
  const more = { database_specific: { last_known_affected_version_range: "< 2.0.0" } };
  const records = [record("X-1", [entry("npm", "a", "introduced=0", more)])];
  assert.deepEqual(brief(npm("1.0.0"), null, records), ["X-1 Unknown null"]);
  assert.deepEqual(brief(npm("2.0.0"), null, records), []);
});

test("withdrawn, informational and foreign records give no advisory", () => {
  const all = entry("crates.io", "a", "introduced=0");
  const notice = { ...all, database_specific: { informational: "unmaintained" } };
  assert.notEqual(parseOsv(record("X", [all]), "crates.io"), null);
  assert.equal(parseOsv(record("X", [all], { withdrawn: modified }), "crates.io"), null);
  assert.equal(parseOsv(record("X", [notice]), "crates.io"), null);
  assert.equal(parseOsv(record("X", [all]), "npm"), null);
});

test("a record needs an id and a time, and other damaged fields are ignored", () => {
  for (const bad of [null, [], { id: "X" }, { id: "X".repeat(200), modified }]) {
    assert.throws(() => parseOsv(bad, "npm"), ScanError);
  }
  const references = [null, { url: "javascript:alert(1)" }, { url: "https://example.test/a" }];
  const damaged = { aliases: 1, severity: [7], summary: {}, details: "a\n\u001bb", references };
  const [finding] = match(npm("1.0.0"), null, [
    record("X", [[], entry("npm", "a", "introduced=0")], damaged),
  ]);
  assert.deepEqual([finding?.summary, finding?.links], ["a b", ["https://example.test/a"]]);
});

test("the highest valid CVSS 3 vector is preferred, and then CVSS 4", () => {
  const scoreOf = (...vectors: string[]) =>
    parseOsv(record("X", [entry("npm", "a", "introduced=0")], cvss(...vectors)), "npm")?.cvss
      ?.score;
  const medium = "CVSS:3.0/AV:N/AC:L/PR:N/UI:R/S:C/C:L/I:L/A:N";
  assert.equal(scoreOf(medium, critical3), 9.8);
  assert.equal(scoreOf(critical4, medium), 6.1);
  assert.equal(scoreOf("CVSS:3.1/AV:N", critical4), 9.3);
  assert.equal(scoreOf(critical3.replace("AV:N", "AV:Q"), "high"), undefined);
});

test("records merge by alias, never by related, and are reported under the CVE id", () => {
  const upTo = (version: string) => [entry("npm", "a", `introduced=0 fixed=${version}`)];
  const findings = match(npm("1.0.0"), null, [
    record("GHSA-1", upTo("1.1.0"), {
      aliases: ["CVE-2024-1"],
      database_specific: { severity: "MODERATE" },
      ...cvss(critical3),
    }),
    record("X-1", upTo("1.2.0"), { aliases: ["GHSA-1"], published: modified }),
    record("X-2", upTo("1.1.0"), { related: ["CVE-2024-1"], upstream: ["CVE-2024-1"] }),
    record("MAL-1", upTo("1.1.0")),
  ]);
  assert.deepEqual(
    findings.map((each) => [each.id, each.aliases, each.severity, each.fixedVersion]),
    [
      ["CVE-2024-1", ["GHSA-1", "X-1"], "Medium", "1.2.0"],
      ["MAL-1", [], "Critical", "1.1.0"],
      ["X-2", [], "Unknown", "1.1.0"],
    ],
  );
  assert.equal(findings[0]?.publishedMs, Date.parse(modified));
});

test("a Go record borrows the severity of its GHSA alias, even if that does not match", () => {
  const records = [
    record("GO-1", [entry("Go", "x.test/m", "introduced=0 fixed=0.3.7")], { aliases: ["GHSA-1"] }),
    record("GHSA-1", [entry("Go", "x.test/m", "introduced=0.3.6 fixed=0.3.7")], {
      database_specific: { severity: "HIGH" },
    }),
  ];
  const module = { type: "golang", name: "x.test/m", version: "v0.3.5" } as const;
  assert.deepEqual(brief(module, null, records), ["GO-1 High v0.3.7"]);
  assert.deepEqual(brief({ ...module, version: "(devel)" }, null, records), []);
});

test("Go's toolchain versions and custom ranges are understood", () => {
  const stdlib = [record("GO-1", [entry("Go", "stdlib", "introduced=1.21.0-0 fixed=1.21.0-rc.4")])];
  const go = (name: string, version: string) => ({ type: "golang", name, version }) as const;
  assert.equal(match(go("stdlib", "go1.21rc2"), null, stdlib).length, 1);
  assert.equal(match(go("stdlib", "go1.21.0"), null, stdlib).length, 0);
  const more = { ecosystem_specific: { custom_ranges: [range("introduced=0 fixed=2.0.0")] } };
  const unreviewed = [record("GO-2", [entry("Go", "m", "introduced=0", more)])];
  assert.deepEqual(brief(go("m", "v1.0.0"), null, unreviewed), ["GO-2 Unknown v2.0.0"]);
  assert.deepEqual(brief(go("m", "v2.0.0+incompatible"), null, unreviewed), []);
});

test("Debian matches by source, and a record for one CVE overrides the erratum", () => {
  const pkg: Package = {
    type: "deb",
    name: "bsdutils",
    version: "1:2.38-1",
    sourceName: "util-linux",
    sourceVersion: "2.38-1",
  };
  const debian = (events: string, more = {}) => [entry("Debian:12", "util-linux", events, more)];
  const unimportant = { ecosystem_specific: { urgency: "unimportant" } };
  const records = [
    record("DSA-1-1", debian("introduced=0 fixed=2.38-5"), {
      upstream: ["CVE-2024-1", "CVE-2024-2", "CVE-2024-3"],
    }),
    record("DEBIAN-CVE-2024-1", debian("introduced=0 fixed=2.38-2"), cvss(critical3)),
    record("DEBIAN-CVE-2024-2", debian("introduced=0 fixed=0")),
    record("DEBIAN-CVE-2024-4", debian("introduced=0", unimportant), cvss(critical3)),
  ];
  assert.deepEqual(brief(pkg, os("debian", "12"), records), [
    "CVE-2024-1 Critical 2.38-2",
    "CVE-2024-3 Unknown 2.38-5",
    "CVE-2024-4 Negligible null",
  ]);
  assert.deepEqual(match(pkg, os("debian", "12"), records)[0]?.aliases, [
    "DEBIAN-CVE-2024-1",
    "DSA-1-1",
  ]);
  assert.deepEqual(match(pkg, os("debian", "11"), records), []);
});

test("a fix from Ubuntu Pro counts only for a package from Ubuntu Pro", () => {
  const affected = [
    entry("Ubuntu:18.04:LTS", "a", "introduced=0"),
    entry("Ubuntu:Pro:18.04:LTS", "a", "introduced=0 fixed=1.0-1+esm2"),
    entry("Ubuntu:Pro:FIPS:18.04:LTS", "a", "introduced=0 fixed=9"),
  ];
  const records = [record("UBUNTU-CVE-2024-1", affected, cvss(critical3, "low"))];
  const at = (version: string) =>
    brief({ type: "deb", name: "a", version }, os("ubuntu", "18.04"), records);
  assert.deepEqual(at("1.0-1"), ["CVE-2024-1 Low null"]);
  assert.deepEqual(at("1.0-1+esm1"), ["CVE-2024-1 Low 1.0-1+esm2"]);
  assert.deepEqual(at("1.0-1+esm2"), []);
});

test("AlmaLinux matches binary names, and only the installed module stream", () => {
  const erratum = (n: number, summary: string, fixed: string) =>
    record(`ALSA-${n}`, [entry("AlmaLinux:9", "npm", `introduced=0 fixed=${fixed}`)], {
      summary,
      related: [`CVE-2024-${n}`],
    });
  const records = [
    erratum(1, "Important: nodejs:18 security update", "1:10.1-1.module_el9"),
    erratum(2, "Important: nodejs:20 security update", "1:10.2-1.module_el9"),
    erratum(3, "Low: nodejs security update", "1:10.3-1.el9"),
    erratum(4, "Moderate: security update", "1:9.9-1.module_el9"),
    erratum(5, "Moderate: security update", "1:11.0-1.module_el9"),
  ];
  const plain = { type: "rpm", name: "npm", sourceName: "nodejs", version: "1:9.5-1.el9" } as const;
  const modular = { ...plain, version: "1:9.5-1.module_el9", module: "nodejs:18:1:a" };
  assert.deepEqual(brief(modular, os("almalinux", "9.3"), records), [
    "CVE-2024-1 High 1:10.1-1.module_el9",
    "CVE-2024-4 Medium 1:9.9-1.module_el9",
  ]);
  assert.deepEqual(brief(plain, os("almalinux", "9.3"), records), ["CVE-2024-3 Low 1:10.3-1.el9"]);
});

test("Rocky Linux, Red Hat and SUSE match by source package in the image's product", () => {
  const pkg = { type: "rpm", name: "liba", sourceName: "a", version: "1.0-1" } as const;
  const rhel = { ...os("rhel", "9.3"), cpes: ["cpe:/o:redhat:enterprise_linux:9::baseos"] };
  const cases: [Distribution, string, number][] = [
    [os("rocky", "9.3"), "Rocky Linux:9", 1],
    [rhel, "Red Hat:enterprise_linux:9::appstream", 1],
    [rhel, "Red Hat:rhel_eus:9.2::appstream", 0],
    [os("sles", "15.3"), "SUSE:Linux Enterprise Module for Basesystem 15 SP3", 1],
    [os("sles", "15.3"), "SUSE:Linux Enterprise Server 15 SP4", 0],
  ];
  for (const [distribution, ecosystem, count] of cases) {
    const records = [record("X-1", [entry(ecosystem, "a", "introduced=0 fixed=0:1.0-2")])];
    const expected = Array(count).fill("X-1 Unknown 1.0-2");
    assert.deepEqual(brief(pkg, distribution, records), expected, ecosystem);
  }
});

test("a source rpm version, which has no epoch, is not older than every fix with one", () => {
  const records = [record("X-1", [entry("Rocky Linux:9", "a", "introduced=0 fixed=8:2.3-1")])];
  const pkg = { type: "rpm", name: "b", version: "8:1.0-1", sourceName: "a" } as const;
  assert.equal(match({ ...pkg, sourceVersion: "2.2-1" }, os("rocky", "9"), records).length, 1);
  assert.equal(match({ ...pkg, sourceVersion: "2.3-1" }, os("rocky", "9"), records).length, 0);
});

test("Wolfi is opt-in, and a distribution that OSV lacks has no release", () => {
  const packages = [{ type: "apk", name: "a", version: "1", ...location } as const];
  const wolfi = { distribution: os("wolfi", "20230201"), packages, warnings: [] };
  assert.deepEqual(ecosystemsOf(wolfi), []);
  assert.deepEqual(ecosystemsOf(wolfi, ["Wolfi"]), ["Wolfi"]);
  assert.deepEqual(releasesOf(os("alpine", "3.19.1")), ["Alpine:v3.19"]);
  for (const uncovered of [os("fedora", "40"), os("amzn", "2023"), os("debian", ""), null]) {
    assert.deepEqual(releasesOf(uncovered), []);
  }
});

test("Bitnami's records match its builds and other builds, whatever the revision", () => {
  const events = "introduced=7.0.0 last_affected=7.0.9 introduced=7.2.0 fixed=7.2.4";
  const records = [record("BIT-1", [entry("Bitnami", "redis", events)])];
  const isAffected = (type: Package["type"], version: string): boolean =>
    match({ type, name: "Redis", version }, null, records).length > 0;
  for (const version of ["7.0.0-0", "7.0.9-3", "7.2.3-12"])
    assert.ok(isAffected("bitnami", version));
  for (const version of ["7.0.10-0", "7.2.4-0", "7.2.4-1"])
    assert.ok(!isAffected("bitnami", version));
  assert.ok(isAffected("generic", "7.2.4-rc1"));
  assert.ok(!isAffected("generic", "7.2.4"));
});

test("every spelling of a Java version is compared with Bitnami's", () => {
  const events =
    "introduced=0 fixed=1.8.0 introduced=1.9.0 fixed=8.0.401 introduced=12.0.0 fixed=17.0.10";
  const records = [record("BIT-1", [entry("Bitnami", "java", events)])];
  const fixOf = (version: string) =>
    match({ type: "generic", name: "java", version }, null, records)[0]?.fixedVersion;
  assert.equal(fixOf("1.8.0_392-b08"), "1.8.0_401");
  for (const version of ["8u392", "1.8.392-9", "1.8.0"]) assert.equal(fixOf(version), "8.0.401");
  for (const version of ["17", "17.0.9+9-LTS", "17.0.9.1"]) assert.equal(fixOf(version), "17.0.10");
  for (const version of ["1.8.0_401", "17.0.10+7", "17.0.10-13-1"])
    assert.equal(fixOf(version), undefined);
});

test("a package that a system package owns needs no advisories of its own", () => {
  const owned = { ...npm("1.0.0"), ...location, owner: "node-a" };
  assert.deepEqual(lookupKeysOf(owned, os("debian", "12")), []);
  assert.deepEqual(ecosystemsOf({ distribution: null, packages: [owned], warnings: [] }), []);
});

test("Azure Linux and openEuler give versions without the epoch or the distribution tag", () => {
  const records = [
    record("AZL-1", [fixedIn("Azure Linux:3", "a", "1.0-2")], cves(1)),
    record("AZL-2", [entry("Azure Linux:2", "a", "introduced=0 last_affected=1.0-1")], cves(2)),
    record("OESA-1", [fixedIn("openEuler:22.03-LTS-SP3", "a", "1.0-2.oe2203sp3")], {
      ...cves(3),
      database_specific: { severity: "High" },
    }),
    record("OESA-2", [fixedIn("openEuler:22.03-LTS", "a", "1.0-2.oe2203")], cves(4)),
  ];
  const euler = (name: string) => ({ ...os("openeuler", "22.03"), name });
  const cases: [Distribution, string, string][] = [
    [os("azurelinux", "3.0"), "2:1.0-1.azl3", "CVE-2024-1 Unknown 1.0-2"],
    [os("azurelinux", "3.0"), "2:1.0-2.azl3", ""],
    [os("mariner", "2.0"), "1.0-1.cm2", "CVE-2024-2 Unknown null"],
    [os("mariner", "2.0"), "1.0-2.cm2", ""],
    [euler("openEuler 22.03 (LTS-SP3)"), "1:1.0-1.oe2203sp3", "CVE-2024-3 High 1.0-2.oe2203sp3"],
    [euler("openEuler 22.03 (LTS-SP3)"), "1:1.0-2.oe2203sp3", ""],
    [euler("openEuler 22.03 LTS"), "1.0-1.oe2203", "CVE-2024-4 Unknown 1.0-2.oe2203"],
  ];
  for (const [distribution, version, expected] of cases) {
    assert.equal(
      brief(rpm("liba", version, { sourceName: "a" }), distribution, records).join(),
      expected,
    );
  }
});

for (const ecosystem of ["Wolfi", "Chainguard", "MinimOS"]) {
  test(`${ecosystem} matches a package and its origin, on the package's architecture`, () => {
    const on = (arch: string, name: string, events: string) => ({
      package: { ecosystem, name, purl: `pkg:apk/x/${name}?arch=${arch}` },
      ranges: [range(`introduced=0${events}`)],
    });
    const records = [
      record("A-1", [on("x86_64", "a", " fixed=1-r8"), on("aarch64", "a", " fixed=1-r1")], cves(1)),
      record("A-2", [on("aarch64", "a-cli", " fixed=1-r3")], { upstream: ["GHSA-2"] }),
      record("A-3", [on("aarch64", "a-cli", "")], { upstream: ["GHSA-2"] }),
      record("A-4", [on("aarch64", "a-cli", " fixed=0")], cves(4)),
      record("GHSA-2", [entry("Go", "m", "introduced=0")], cvss(critical3)),
    ];
    const pkg = { type: "apk", name: "a-cli", sourceName: "a", version: "1-r1" } as const;
    const at = (architecture: string) =>
      brief({ ...pkg, architecture }, os(ecosystem.toLowerCase(), "20230201"), records);
    assert.deepEqual(at("x86_64"), ["CVE-2024-1 Unknown 1-r8"]);
    assert.deepEqual(at("aarch64"), ["GHSA-2 Critical null"]);
    assert.equal(at("noarch").length, 2);
  });
}

test("a fix from Red Hat's extended support clears the finding of the later minor release", () => {
  const records = [
    record(
      "RHSA-1",
      [fixedIn("Red Hat:enterprise_linux:9::baseos", "a", "0:3.0-24.el9")],
      cves(1, 2),
    ),
    record("RHSA-2", [fixedIn("Red Hat:rhel_eus:9.2::baseos", "a", "0:3.0-18.el9_2")], cves(1, 3)),
  ];
  const at = (version: string) =>
    match(rpm("a", version), os("rhel", "9.2"), records).map(({ id }) => id);
  assert.deepEqual(at("3.0-17.el9_2"), ["CVE-2024-1", "CVE-2024-2"]);
  assert.deepEqual(at("3.0-18.el9_2"), ["CVE-2024-2"]);
  assert.deepEqual(at("3.0-20.el9"), ["CVE-2024-1", "CVE-2024-2"]);
});

test("a fix for another of SUSE's code streams is no finding", () => {
  const product = "SUSE:Linux Enterprise Module for Basesystem 15 SP6";
  const binaries = { ecosystem_specific: { binaries: [{ libtiff6: "4.7.1-150600.3.1" }] } };
  const records = [
    record("SUSE-SU-1", [fixedIn(product, "tiff", "4.0.9-150000.45.2")], cves(1)),
    record("SUSE-SU-2", [fixedIn(product, "tiff", "4.7.0-150600.3.1")], cves(1)),
    record("SUSE-SU-3", [fixedIn(product, "tiff", "4.7.1-150600.3.1", binaries)], cves(2)),
  ];
  const at = (name: string, version: string, more: object[] = []) =>
    match(rpm(name, version, { sourceName: "tiff" }), os("sles", "15.6"), [
      ...records,
      ...more,
    ]).map(({ id }) => id);
  assert.deepEqual(at("libtiff5", "4.0.9-150000.45.1"), ["CVE-2024-1"]);
  assert.deepEqual(at("libtiff5", "4.0.9-150000.45.2"), []);
  assert.deepEqual(at("libtiff6", "4.6.0-150600.3.1"), ["CVE-2024-1", "CVE-2024-2"]);
  const secondFix = record("SUSE-SU-4", [fixedIn(product, "tiff", "4.0.9-150000.45.3")], cves(1));
  assert.deepEqual(at("libtiff5", "4.0.9-150000.45.2", [secondFix]), ["CVE-2024-1"]);
});

test("a bug-fix or enhancement erratum is a finding only if it names a vulnerability", () => {
  const at = (id: string, more = {}) =>
    match(rpm("a", "1-1"), os("almalinux", "9"), [
      record(id, [fixedIn("AlmaLinux:9", "a", "2-1")], more),
    ]).length;
  for (const prefix of "ALBA ALEA RHBA RHEA RLBA RLEA SUSE-RU SUSE-FU openSUSE-OU".split(" ")) {
    assert.deepEqual([at(`${prefix}-1`), at(`${prefix}-1`, cves(1))], [0, 1], prefix);
  }
  assert.equal(at("ALSA-1"), 1);
});

test("an erratum adds no CVE of another release, and still covers an unsupported release", () => {
  const releases = (...numbers: number[]) => numbers.map((n) => fixedIn(`Debian:${n}`, "a", "2"));
  const records = [
    record("DSA-1-1", releases(10, 11, 12), cves(1, 2, 3)),
    record("DEBIAN-CVE-2024-1", releases(11, 12), cvss(critical3)),
    record("DEBIAN-CVE-2024-2", [
      fixedIn("Debian:11", "a", "2", { ecosystem_specific: { urgency: "low" } }),
    ]),
    record("UBUNTU-CVE-2024-3", [fixedIn("Ubuntu:22.04:LTS", "a", "2")]),
  ];
  const at = (release: string) =>
    brief({ type: "deb", name: "a", version: "1" }, os("debian", release), records);
  assert.deepEqual(at("12"), ["CVE-2024-1 Critical 2", "CVE-2024-3 Unknown 2"]);
  assert.deepEqual(at("10"), ["CVE-2024-1 Critical 2", "CVE-2024-2 Low 2", "CVE-2024-3 Unknown 2"]);
});

test("an Ubuntu notice adds only the CVEs that it lists for the release", () => {
  const listed = { database_specific: { cves_map: { cves: [{ id: "CVE-2024-2" }] } } };
  const records = [record("USN-1-1", [fixedIn("Ubuntu:22.04:LTS", "a", "2", listed)], cves(1, 2))];
  assert.deepEqual(
    brief({ type: "deb", name: "a", version: "1" }, os("ubuntu", "22.04"), records),
    ["CVE-2024-2 Unknown 2"],
  );
});

test("a rating is read from the vendor's wording, or else from CVSS 2", () => {
  const url = "https://access.redhat.com/security/updates/classification/#moderate";
  const cases: [object, string][] = [
    [{ summary: "Security update for a (important)" }, "High"],
    [{ summary: "Red Hat Security Advisory: Low: a security update" }, "Low"],
    [{ summary: "Security update for high" }, "Unknown"],
    [{ references: [{ url }], ...cvss(critical3) }, "Medium"],
    [cvss("AV:N/AC:L/Au:N/C:C/I:C/A:C"), "High"],
    [cvss("CVSS:2.0/AV:N/AC:L/Au:N/C:N/I:N/A:P"), "Medium"],
    [cvss("AV:L/AC:L/Au:N/C:P/I:N/A:N", critical4), "Critical"],
  ];
  for (const [fields, expected] of cases) {
    const records = [record("X-1", [fixedIn("Rocky Linux:9", "a", "2-1")], fields)];
    assert.equal(match(rpm("a", "1-1"), os("rocky", "9"), records)[0]?.severity, expected);
  }
});

test("an unrated finding borrows the best rating of its CVE from any ecosystem", () => {
  const go = record("GO-1", [entry("Go", "stdlib", "introduced=0")], { aliases: ["CVE-2024-1"] });
  const erratum = (word: string) =>
    record(`ALSA-${word}`, [fixedIn("AlmaLinux:9", "go", "2")], {
      summary: `${word}: go`,
      ...cves(1, 2),
    });
  const ubuntu = (word: string) =>
    record("UBUNTU-CVE-2024-1", [fixedIn("Ubuntu:22.04:LTS", "go", "2")], cvss(word));
  const bitnami = record("BIT-1", [fixedIn("Bitnami", "golang", "2")], {
    aliases: ["CVE-2024-1"],
    ...cvss(critical3),
  });
  const rated = (...records: object[]) => {
    const [finding] = match({ type: "golang", name: "stdlib", version: "go1.20" }, null, [
      go,
      ...records,
    ]);
    return [finding?.severity, finding?.ratedBy, finding?.cvss?.score];
  };
  assert.deepEqual(rated(ubuntu("negligible")), ["Unknown", undefined, undefined]);
  assert.deepEqual(rated(erratum("Critical"), erratum("Important")), [
    "High",
    "ALSA-Important",
    undefined,
  ]);
  assert.deepEqual(rated(erratum("Important"), ubuntu("low")), [
    "Low",
    "UBUNTU-CVE-2024-1",
    undefined,
  ]);
  assert.deepEqual(rated(ubuntu("low"), bitnami), ["Critical", "BIT-1", 9.8]);
});

test("ratings of single CVEs refine an erratum's, but its worst CVE keeps the vendor's rating", () => {
  const erratum = record("ALSA-1", [fixedIn("AlmaLinux:9", "a", "2")], {
    summary: "Important: a",
    ...cves(1, 2),
  });
  const rated = (...words: string[]) => {
    const others = words.map((word, i) =>
      record(`UBUNTU-CVE-2024-${i + 1}`, [fixedIn("Ubuntu:22.04:LTS", "a", "2")], cvss(word)),
    );
    return match(rpm("a", "1-1"), os("almalinux", "9"), [erratum, ...others]).map(
      ({ severity }) => severity,
    );
  };
  assert.deepEqual(rated(), ["High", "High"]);
  assert.deepEqual(rated("low"), ["Low", "High"]);
  assert.deepEqual(rated("low", "medium"), ["Low", "High"]);
  assert.deepEqual(rated("critical", "medium"), ["High", "Medium"]);
});

test("a guessed name matches vulnerabilities, but not reports of malicious packages", () => {
  const records = ["GHSA-1", "MAL-1"].map((id) => record(id, [entry("npm", "a", "introduced=0")]));
  assert.deepEqual(brief({ ...npm("1.0.0"), guessed: ["name"] }, null, records), [
    "GHSA-1 Unknown null",
  ]);
});

test("a package whose name is guessed gets the advisories of its other possible names", () => {
  const pkg: Package = { type: "maven", name: "a:tool", version: "1.0", otherNames: ["b:tool"] };
  const records = ["a", "b", "c"].map((group) =>
    record(`GHSA-${group}`, [entry("Maven", `${group}:tool`, "introduced=0 fixed=2.0")]),
  );
  const idsOf = (version: string) => match({ ...pkg, version }, null, records).map(({ id }) => id);
  assert.deepEqual(idsOf("1.0"), ["GHSA-a", "GHSA-b"]);
  assert.deepEqual(idsOf(unknownVersion), []);
});

test("an application outside node_modules is not a malicious package of the same name", () => {
  const ids = (path: string, events: string) => {
    const report = parseOsv(record("MAL-1", [entry("npm", "a", events)]), "npm");
    const pkg = { ...npm("1.0.0"), ...location, path };
    return startMatch(pkg, null, report ? [report] : [])
      .finish(new Map())
      .map(({ id }) => id);
  };
  assert.deepEqual(ids("srv/a/package.json", "introduced=0"), []);
  assert.deepEqual(ids("srv/a/package.json", "introduced=1.0.0 fixed=1.0.1"), ["MAL-1"]);
  assert.deepEqual(ids("srv/node_modules/a/package.json", "introduced=0"), ["MAL-1"]);
});
