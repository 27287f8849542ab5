// Builds the Debian package: the archive in /usr/lib/sampan, the systemd units and their settings.
// The control files are in deploy/debian.

import { createHash } from "node:crypto";
import { chmodSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { gzipSync } from "node:zlib";
import { filesBelow } from "./files.ts";
import type { Release } from "./release.ts";
import { run } from "./run.ts";
import { inTemporaryFolder, requirePrograms } from "./system.ts";
import { sourceDate } from "./tar.ts";

/** The example settings of each service. */
const services = {
  pd: ["SAMPAN_LOG_LEVEL=info"],
  kv: ["SAMPAN_PD=pd1.example.com:2379,pd2.example.com:2379,pd3.example.com:2379"],
  registry: [
    "SAMPAN_LISTEN=:443",
    "SAMPAN_TLS_CERTIFICATE=/etc/sampan/tls.crt",
    "SAMPAN_TLS_KEY=/etc/sampan/tls.key",
  ],
  agent: ["SUPERNODES=s1.example.com:8002", "SAMPAN_JOIN_TOKEN="],
};
const units = Object.keys(services).map((name) => `sampan-${name}.service`);
const conffiles = Object.keys(services).map((name) => `/etc/sampan/${name}.env`);
const scripts = ["preinst", "postinst", "prerm", "postrm"];
/** The architectures that Debian and Node name differently. */
const debianNames: Readonly<Record<string, string>> = { x64: "amd64", ppc64: "ppc64el" };

export function debPath({ output, version, arch }: Release): string {
  return join(output, `sampan_${version}_${debianNames[arch] ?? arch}.deb`);
}

export function buildDeb(release: Release): void {
  requirePrograms("dpkg");
  inTemporaryFolder((folder) => {
    stageContents(release, folder);
    stageControl(release, folder);
    run("chmod", ["-R", "u=rwX,go=rX", folder]);
    for (const file of filesBelow(join(folder, "usr/lib/sampan/lib"))) chmodSync(file, 0o644);
    for (const name of scripts) chmodSync(join(folder, "DEBIAN", name), 0o755);
    // Settings may hold secrets, and systemd reads them as root.
    for (const path of conffiles) chmodSync(join(folder, path), 0o600);
    const environment = { SOURCE_DATE_EPOCH: String(sourceDate(release.root)) };
    run("dpkg-deb", ["--root-owner-group", "-Zgzip", "-z6", "--build", folder, debPath(release)], {
      environment,
    });
  });
}

function stageContents({ root, staged }: Release, folder: string): void {
  const read = (path: string) => readFileSync(join(root, path), "utf8");
  for (const unit of [...units, "sampan-agent.socket"]) {
    // An installation from npm may come first on the PATH.
    const text = read(`deploy/systemd/${unit}`).replace("/usr/bin/env sampan", "/usr/bin/sampan");
    write(join(folder, "lib/systemd/system", unit), text);
  }
  for (const [name, examples] of Object.entries(services)) {
    const title = `# Settings of sampan-${name}.service; see \`sampan docs configuration\`.\n`;
    write(
      join(folder, `etc/sampan/${name}.env`),
      title + examples.map((line) => `#${line}\n`).join(""),
    );
  }
  write(
    join(folder, "usr/share/lintian/overrides/sampan"),
    read("deploy/debian/lintian-overrides"),
  );
  const docs = join(folder, "usr/share/doc/sampan");
  write(join(docs, "copyright"), read("deploy/debian/copyright"));
  write(join(docs, "changelog.gz"), gzipSync(read("CHANGELOG.md"), { level: 9 }));
  symlinkSync("../../../lib/sampan/docs", join(docs, "manual"));
  for (const name of ["bin", "lib"]) mkdirSync(join(folder, "usr", name));
  run("cp", ["-R", staged, join(folder, "usr/lib/sampan")]);
  for (const name of ["sampan", "dfget"])
    symlinkSync(`../lib/sampan/bin/${name}`, join(folder, "usr/bin", name));
}

function stageControl({ root, version, arch, glibc, maintainer }: Release, folder: string): void {
  let kibibytes = 0;
  let sums = "";
  for (const file of filesBelow(folder).sort()) {
    const content = readFileSync(file);
    kibibytes += Math.ceil(content.length / 1024);
    const path = relative(folder, file);
    if (!conffiles.includes(`/${path}`))
      sums += `${createHash("md5").update(content).digest("hex")}  ${path}\n`;
  }
  write(join(folder, "DEBIAN/md5sums"), sums);
  write(join(folder, "DEBIAN/conffiles"), `${conffiles.join("\n")}\n`);
  const values: Record<string, string> = {
    // A tilde sorts a pre-release before its release.
    version: version.replace("-", "~"),
    architecture: debianNames[arch] ?? arch,
    size: String(kibibytes),
    glibc,
    maintainer,
    units: units.join(" "),
    unitsButAgent: units.filter((unit) => unit !== "sampan-agent.service").join(" "),
    conffiles: conffiles.join(" "),
  };
  for (const name of ["control", ...scripts]) {
    const template = readFileSync(join(root, "deploy/debian", name), "utf8");
    write(
      join(folder, "DEBIAN", name),
      template.replace(/@(\w+)@/g, (text, key) => values[key] ?? text),
    );
  }
}

function write(path: string, content: string | Buffer): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
}
