import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { needsSharedData, sharedPath } from "../testing/shared-data.ts";
import { inventoryOf } from "../testing/tar-layer.ts";
import { parseOsRelease } from "./os-release.ts";

const dpkgPath = "var/lib/dpkg/status";
const apkPath = "lib/apk/db/installed";

async function packagesOf(files: Record<string, string>) {
  const { packages } = await inventoryOf(files);
  return packages.map(({ path: _path, layer: _layer, ...listed }) => listed);
}

test("dpkg entries give their source package, and removed ones are left out", async () => {
  const status = `Package: bsdutils
Status: hold ok installed
Source: util-linux (2.38.1-5)
Version: 1:2.38.1-5
Description: tools
 Version: not a field

Package: removed
Status: deinstall ok config-files
Version: 1

Package: never-installed
Status: purge ok not-installed

Package: half-done
Status: install ok unpacked
Architecture: all
Version: 2`;
  assert.deepEqual(await packagesOf({ [dpkgPath]: status }), [
    {
      type: "deb",
      name: "bsdutils",
      version: "1:2.38.1-5",
      sourceName: "util-linux",
      sourceVersion: "2.38.1-5",
    },
    { type: "deb", name: "half-done", version: "2", architecture: "all" },
  ]);
});

test("distroless entries need no Status field, and their checksum files are ignored", async () => {
  const packages = await packagesOf({
    [`${dpkgPath}.d/libc6`]: "Package: libc6\nSource: glibc\nVersion: 2.36-9\n",
    [`${dpkgPath}.d/libc6.md5sums`]: "0123  lib/libc.so.6\n",
  });
  assert.deepEqual(packages, [
    { type: "deb", name: "libc6", version: "2.36-9", sourceName: "glibc" },
  ]);
});

test("apk entries give their origin and licence", async () => {
  const installed = "P:libssl3\nV:3.1.4-r5\nL:Apache-2.0\no:openssl\nF:lib\n\nP:musl\nV:1\no:musl";
  assert.deepEqual(await packagesOf({ [`usr/${apkPath}`]: installed }), [
    {
      type: "apk",
      name: "libssl3",
      version: "3.1.4-r5",
      sourceName: "openssl",
      license: "Apache-2.0",
    },
    { type: "apk", name: "musl", version: "1" },
  ]);
});

test("a damaged database fails the scan and names the file", async () => {
  const cases: [string, string, string][] = [
    [dpkgPath, "\0\0\0\0", "line 1 is not a field"],
    [dpkgPath, "Package: a\nStatus: install ok inst", "the package a has no Version field"],
    [dpkgPath, "Version: 1\n", "an entry has no Package field"],
    [dpkgPath, "Package: a\nPackage: b\n", "line 2 is a second Package field in one entry"],
    [apkPath, "P:a\n\0\0\0", "line 2 is not a field"],
    [apkPath, "V:1\n", "an entry has no package name"],
  ];
  for (const [path, text, reason] of cases) {
    await assert.rejects(packagesOf({ [path]: text }), {
      name: "ScanError",
      message: `cannot read the ${path === dpkgPath ? "dpkg" : "apk"} database /${path}: ${reason}`,
    });
  }
});

test("os-release values may be quoted, and only ID is required", () => {
  const text = `# comment\nID='rhel'\r\nVERSION_ID=9.3\nPRETTY_NAME="A \\"B\\""\nCPE_NAME="cpe:/o:a"`;
  assert.deepEqual(parseOsRelease(text), {
    id: "rhel",
    version: "9.3",
    name: 'A "B"',
    cpes: ["cpe:/o:a"],
  });
  assert.deepEqual(parseOsRelease("ID=arch"), { id: "arch", version: "", name: "arch" });
  assert.equal(parseOsRelease("NAME=x"), null);
});

test("os-release values are cut to 256 characters", () => {
  const long = "x".repeat(10_000);
  const keys = ["ID", "VERSION_ID", "PRETTY_NAME", "CPE_NAME"];
  const cut = long.slice(0, 256);
  assert.deepEqual(parseOsRelease(keys.map((key) => `${key}=${long}\n`).join("")), {
    id: cut,
    version: cut,
    name: cut,
    cpes: [cut],
  });
});

const corpus = sharedPath("package-dbs");
const { skip } = needsSharedData("package-dbs");

test("real Debian and Alpine databases give the packages that syft lists", { skip }, async () => {
  for (const name of ["debian-12-old", "debian-12-patched", "alpine-3.4", "alpine-3.11"]) {
    const inventory = await inventoryOf(readFileSync(join(corpus, `${name}.tar.gz`)));
    const expected = readFileSync(join(corpus, `${name}.packages.tsv`), "utf8")
      .trim()
      .split("\n")
      .map((line) => line.split("\t", 2).join(" "))
      // syft also lists an entry that has no version.
      .filter((line) => !line.endsWith(" UNKNOWN"));
    const found = inventory.packages.map((each) => `${each.name} ${each.version}`);
    assert.deepEqual(found.sort(), expected.sort());
    assert.ok(name.startsWith(inventory.distribution?.id ?? "none"));
  }
});
