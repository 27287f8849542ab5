import assert from "node:assert/strict";
import { test } from "node:test";
import { dpkgStatus, osRelease } from "../testing/layers.ts";
import { rpmHeader, rpmSqlite } from "../testing/rpm.ts";
import { type Entries, indexOf, inventoryOf, tarLayer } from "../testing/tar-layer.ts";
import { mergeLayers } from "./merge.ts";
import { thirdPartyNames } from "./third-party.ts";

const path = "usr/lib/python3/site-packages/six.egg-info";
const six = (version = "1.0") => `Name: six\nVersion: ${version}\n`;
const status = (...names: string[]) => ({
  "var/lib/dpkg/status": dpkgStatus(names.map((name) => ({ name, version: "1" }))),
});
const list = (listed: string) => ({
  "var/lib/dpkg/info/py-six:amd64.list": `/.\n/usr\n/${listed}\n`,
});
const debian = { ...status("py-six"), ...list(path), [path]: six() };

async function owners(...layers: Entries[]): Promise<(string | undefined)[]> {
  const { packages } = await inventoryOf(...layers);
  return packages.filter(({ type }) => type === "pypi").map(({ owner }) => owner);
}

test("each kind of package database names the owner of a file", async () => {
  const directory = "usr/lib/python3/site-packages";
  const header = {
    1000: "py-six",
    1001: "1",
    1002: "1",
    1116: 0,
    1117: "six.egg-info",
    1118: `/${directory}/`,
  };
  const databases: Entries[] = [
    { ...status("py-six"), ...list(path) },
    {
      "var/lib/dpkg/status.d/py-six": "Package: py-six\nVersion: 1\n",
      "var/lib/dpkg/status.d/py-six.md5sums": `${"0".repeat(32)}  ${path}\n`,
    },
    {
      "lib/apk/db/installed": `P:other\nV:1\n\nP:py-six\nV:1\nF:${directory}\nR:a\nR:six.egg-info\n`,
    },
    { "var/lib/rpm/rpmdb.sqlite": await rpmSqlite([rpmHeader(header)]) },
  ];
  for (const database of databases) {
    const files = { [path]: six(), "usr/local/lib/six.egg-info": six() };
    assert.deepEqual(await owners({ ...files, ...database }), ["py-six", undefined]);
    assert.deepEqual(await owners(files, database, { other: "" }), ["py-six", undefined]);
  }
});

test("a long list owns each of its files, and none whose hash only starts alike", async () => {
  const paths = Array.from({ length: 4_000 }, (_, n) => `usr/lib/p${n}/six.egg-info`);
  const listed = paths.slice(0, 2_000);
  const { packages } = await inventoryOf({
    ...status("py-six"),
    ...list(listed.join("\n/")),
    ...Object.fromEntries(paths.map((each) => [each, six()])),
  });
  assert.equal(packages.length, paths.length + 1);
  const owned = packages.filter(({ owner }) => owner === "py-six").map((each) => each.path);
  assert.deepEqual(owned.sort(), listed.sort());
});

test("a file that a later layer replaces has no owner, unless its package was reinstalled", async () => {
  assert.deepEqual(await owners(debian, status("py-six", "curl")), ["py-six"]);
  assert.deepEqual(await owners(debian, debian), ["py-six"]);
  assert.deepEqual(await owners(debian, { [path]: six() }), [undefined]);
  assert.deepEqual(await owners(debian, { [path]: six("2.0") }, status("py-six", "curl")), [
    undefined,
  ]);
  assert.deepEqual(await owners(debian, { [path]: six("2.0"), ...status("py-six", "curl") }), [
    undefined,
  ]);
  const upgraded = { "var/lib/dpkg/status": dpkgStatus([{ name: "py-six", version: "2" }]) };
  assert.deepEqual(await owners(debian, { [path]: six("2.0"), ...upgraded }), ["py-six"]);
});

test("a package from outside the distribution owns nothing", async () => {
  const cases: [maintainer: string, version: string, owner?: string][] = [
    ["Python Team <team+python@tracker.debian.org>", "1", "py-six"],
    ["Ubuntu Developers <ubuntu-devel-discuss@lists.ubuntu.com>", "1-1", "py-six"],
    ["M <m@example.com>", "1-2+deb12u1", "py-six"],
    ["M <m@example.com>", "8.11.0"],
    ["M <m@example.com>", "5:24.0.7-1~debian.12~bookworm"],
    ["Example Team <m@example.com>", "1-1"],
    ["Debian PostgreSQL Maintainers <team+postgresql@tracker.debian.org>", "16.1-1.pgdg120+1"],
    ["M <m@ubuntu.com>", "3.11.5-1+jammy1"],
    ["M <m@debian.org>", "8.2.1-1+ubuntu22.04.1+deb.sury.org+1"],
  ];
  for (const [maintainer, version, owner] of cases) {
    const entry = `Package: py-six\nVersion: ${version}\nMaintainer: ${maintainer}\n`;
    assert.deepEqual(await owners({ ...debian, "var/lib/dpkg/status": entry }), [owner], entry);
  }

  const rpm = (name: string, supplier: string) =>
    ({ type: "rpm", name, version: "1-1", supplier }) as const;
  const base = ["a", "b", "c"].map((name) => rpm(name, "Example Linux"));
  assert.deepEqual(
    [...thirdPartyNames([...base, rpm("d", "Red Hat, Inc."), rpm("e", "Example")])],
    ["e"],
  );
});

test("an apk of an organisation, and Microsoft's rpm on another distribution, are third-party", () => {
  const isThirdParty = (type: "apk" | "rpm", ...suppliers: string[]) =>
    thirdPartyNames(
      suppliers.map((supplier, index) => ({ type, name: `${index}`, version: "1", supplier })),
    ).has("0");
  assert.equal(isThirdParty("apk", "NGINX Packaging <packaging@example.com>"), true);
  for (const supplier of ["M <m@example.com>", "team/kde <m@example.com>", "Wolfi"])
    assert.equal(isThirdParty("apk", supplier), false, supplier);
  assert.equal(isThirdParty("rpm", "Microsoft Corporation", "Red Hat", "Red Hat"), true);
  assert.equal(isThirdParty("rpm", "Microsoft Corporation"), false);
});

test("the list of a removed package owns nothing", async () => {
  assert.deepEqual(await owners(debian, status("curl")), [undefined]);
});

test("a list may name a file without /usr, unless that is another file", async () => {
  const short = path.slice("usr/".length);
  assert.deepEqual(await owners({ ...debian, ...list(short) }), ["py-six"]);
  assert.deepEqual(await owners({ ...debian, [short]: six() }), ["py-six", undefined]);
});

test("an unreadable file is no warning if a system package owns it", async () => {
  const release = { "etc/os-release": osRelease("debian", "12") };
  assert.deepEqual((await inventoryOf(release, { ...debian, [path]: "" })).warnings, []);
  assert.equal((await inventoryOf(release, debian, { [path]: "" })).warnings.length, 1);
});

test("Debian's own directories are not matched in an image whose file lists were deleted", async () => {
  const reserved = { "usr/lib/python3/dist-packages/six.egg-info": six() };
  assert.deepEqual(await owners({ ...status("py-six"), ...reserved }), []);
  assert.deepEqual(await owners(reserved), [undefined]);
});

test("an index of version 1 merges with newer ones", async () => {
  const packages = [{ type: "npm", name: "a", version: "1" }] as const;
  const old = { version: 1, files: [{ path: "app/package.json", packages }], changes: "" };
  const merged = mergeLayers([
    { digest: "new", index: await indexOf(await tarLayer(debian)) },
    { digest: "old", index: old },
  ]);
  assert.deepEqual(
    merged.packages.map(({ name, owner }) => [name, owner]),
    [
      ["py-six", undefined],
      ["six", "py-six"],
      ["a", undefined],
    ],
  );
});
