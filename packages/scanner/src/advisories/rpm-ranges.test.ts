import assert from "node:assert/strict";
import { test } from "node:test";
import { brief, cves, fixedIn, match, os, record, rpm } from "../testing/matching.ts";

test("the builds that one erratum lists for a package are alternatives", () => {
  const build = (release: string, id: string) => `2.1-${release}.module+el8.${id}+0a1b2c3d`;
  const listed = [build("4", "10.0+900"), build("4", "3.0+70"), build("4", "6.0+500")];
  const rhel8 = "Red Hat:enterprise_linux:8::appstream";
  const systems = { rocky: "Rocky Linux:8", almalinux: "AlmaLinux:8", rhel: rhel8 };
  for (const [id, ecosystem] of Object.entries(systems)) {
    const erratum = (name: string, ...fixes: string[]) =>
      record(
        name,
        fixes.map((fix) => fixedIn(ecosystem, "log", `0:${fix}`)),
        cves(1),
      );
    const count = (version: string, ...records: object[]) =>
      match(rpm("log", version), os(id, "8.10"), records).length;
    const all = erratum("SA-1", ...listed);
    const fixed = [...listed, build("4", "8.0+700")];
    assert.deepEqual(
      fixed.map((version) => count(version, all)),
      [0, 0, 0, 0],
    );
    assert.equal(count(build("3", "10.0+950"), all), 1);
    // Another module's erratum lists its own build of the same source, or a later and better fix.
    const own = build("4", "6.0+500");
    assert.equal(count(own, erratum("SA-1", own), erratum("SA-2", build("4", "10.0+900"))), 0);
    assert.equal(count(own, erratum("SA-1", own), erratum("SA-2", build("5", "6.0+600"))), 1);
    const two = erratum("SA-3", "2.1-4.el8", "2.1-6.el8");
    assert.deepEqual(
      ["3", "4", "5", "6"].map((n) => count(`2.1-${n}.el8`, two)),
      [1, 0, 1, 0],
    );
  }
});

test("openEuler's list of source rpms names further fixed builds", () => {
  const src = ["dns-2.0-4.oe1.src.rpm", "dns-2.0-5.oe1.src.rpm", "other-2.0-3.oe1.src.rpm"];
  const affected = fixedIn("openEuler:20.03-LTS", "dns", "2.0-5.oe1", {
    ecosystem_specific: { src },
  });
  const found = (version: string) =>
    brief(rpm("dns", version), os("openeuler", "20.03"), [record("OESA-1", [affected], cves(1))]);
  assert.deepEqual(found("2.0-4.oe1"), []);
  assert.deepEqual(found("2.0-3.oe1"), ["CVE-2024-1 Unknown 2.0-5.oe1"]);
});

test("a fix in an optional repository applies only to that repository's builds", () => {
  const records = [
    record("RXSA-1", [fixedIn("Rocky Linux:8", "kernel", "0:4.18-9.el8_7.cloud")], cves(1)),
  ];
  const count = (version: string) =>
    match(rpm("kernel", version), os("rocky", "8"), records).length;
  assert.deepEqual(["4.18-9.el8_7", "4.18-8.el8_7.cloud"].map(count), [0, 1]);
});

test("the epoch of a package with its own version is not taken for its source's", () => {
  const records = [record("RLSA-1", [fixedIn("Rocky Linux:8", "perl", "4:5.26-9.el8")], cves(1))];
  const count = (epoch: number, release: number) => {
    const source = { sourceName: "perl", sourceVersion: `${epoch}:5.26-${release}.el8` };
    return match(rpm("perl-Part", `${epoch}:0.8-${release}.el8`, source), os("rocky", "8"), records)
      .length;
  };
  assert.deepEqual([count(1, 9), count(1, 8), count(5, 8)], [0, 1, 1]);
});

test("a layered product's errata apply to images of that product and release of RHEL", () => {
  const fixes = [
    fixedIn("Red Hat:tools:4.15::el8", "chart", "0:3.2-1.el8"),
    fixedIn("Red Hat:tools:4.15::el9", "chart", "0:3.1-1.el9"),
  ];
  const found = (version: string, id: string) =>
    brief(rpm("chart", version), { ...os("rhel", "9.4"), products: [{ id }] }, [
      record("RHSA-1", fixes, cves(1)),
    ]);
  assert.deepEqual(found("3.0-1.el9", "tools:4.15"), ["CVE-2024-1 Unknown 3.1-1.el9"]);
  assert.deepEqual(found("3.1-2.el9", "tools:4.15"), []);
  assert.deepEqual(found("3.0-1.el9", "tools:4.14"), []);
});

test("on SLES 12 a fix also applies to a binary of the same source that another product ships", () => {
  const listed = { ecosystem_specific: { binaries: [{ libui: "4.8-7.1" }] } };
  const affected = fixedIn("SUSE:Linux Enterprise Server 12 SP5", "ui", "4.8-7.1", listed);
  const records = [record("SUSE-SU-1", [affected], cves(1))];
  const count = (version: string) =>
    match(rpm("ui-devel", version, { sourceName: "ui" }), os("sles", "12.5"), records).length;
  assert.deepEqual(["4.8-6.1", "4.8-7.1", "3.3-9.1"].map(count), [1, 0, 0]);
});
