import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { test } from "node:test";
import { zstdCompressSync } from "node:zlib";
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
      "var/lib/dpkg/status.d/py-six.md5sums": `${hash("md5", six())}  ${path}\n`,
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

test("a file that the layer of its package overwrote has no owner", async () => {
  const md5sums = `${hash("md5", six())}  ${path}\n`;
  const apk = (algorithm: string) =>
    `P:py-six\nV:1\nF:usr/lib/python3/site-packages\nR:six.egg-info\na:0:0:644\n` +
    `Z:Q1${hash(algorithm, six(), "base64")}\nR:other\n`;
  const rpm = (digest: string, algorithm?: number) =>
    rpmHeader({
      1000: "py-six",
      1001: "1",
      1002: "1",
      1035: digest,
      1116: 0,
      1117: "six.egg-info",
      1118: "/usr/lib/python3/site-packages/",
      ...(algorithm !== undefined && { 5011: algorithm }),
    });
  const rpms = async (...headers: Buffer[]) => ({
    "var/lib/rpm/rpmdb.sqlite": await rpmSqlite(headers),
  });
  const chisel = [
    { kind: "content", slice: "py-six_libs", path: `/${path}` },
    { kind: "package", name: "py-six", version: "1" },
    { kind: "path", path: `/${path}`, sha256: "00", final_sha256: hash("sha256", six()) },
  ].map((entry) => JSON.stringify(entry));
  const databases: Record<string, Entries> = {
    dpkg: { ...status("py-six"), ...list(path), "var/lib/dpkg/info/py-six:amd64.md5sums": md5sums },
    distroless: {
      "var/lib/dpkg/status.d/py-six": "Package: py-six\nVersion: 1\n",
      "var/lib/dpkg/status.d/py-six.md5sums": md5sums,
    },
    apk: { "lib/apk/db/installed": apk("sha1") },
    "apk 3": { "lib/apk/db/installed": apk("sha256") },
    "old rpm": await rpms(rpm(hash("md5", six()))),
    "rpm for two architectures": await rpms(
      rpm(hash("sha256", six()), 8),
      rpm(hash("sha256", "other"), 8),
    ),
    chisel: { "var/lib/chisel/manifest.wall": zstdCompressSync(chisel.join("\n")) },
  };
  for (const [name, database] of Object.entries(databases)) {
    assert.deepEqual(await owners({ ...database, [path]: six() }), ["py-six"], name);
    assert.deepEqual(await owners({ ...database, [path]: six("0.9") }), [undefined], name);
  }
  const unknownAlgorithm = await rpms(rpm(hash("sha3-256", six()), 12));
  assert.deepEqual(await owners({ ...unknownAlgorithm, [path]: six() }), ["py-six"]);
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
