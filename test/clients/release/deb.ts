// Installs, upgrades and uninstalls the Debian package in a minimal Debian.

import { equal, match, notEqual } from "node:assert/strict";
import { copyFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { run } from "../../harness/command.ts";
import { waitFor } from "../kubernetes/wait.ts";
import { type Shell, shellIn, withSystemd } from "./deb-machine.ts";
import type { ReleaseUnderTest } from "./release.ts";
import { createRoot } from "./root.ts";

const password = "deb-test-password";
const asAdmin = `SAMPAN_URL=http://127.0.0.1:8080 SAMPAN_USER=admin SAMPAN_PASSWORD=${password} sampan`;
const configure = "echo SAMPAN_ADVISORY_FEED=off >>/etc/sampan/registry.env";
/** The only release with a package is this one, so the upgrade is to a copy with a later version. */
const upgrade = `dpkg-deb --raw-extract /sampan.deb /next
sed -i 's/^Version: .*/&+1/' /next/DEBIAN/control
dpkg-deb -Znone --build /next /next.deb
dpkg --install /next.deb`;

/** Starts from what the guide of 0.2.0 set up, in a root in which no systemd runs. */
export async function checkDebTakesOver(release: ReleaseUnderTest): Promise<void> {
  const sh = shellIn(await rootWithDeb(release));
  const unit = "/etc/systemd/system/sampan-registry.service";
  const link = "/etc/systemd/system/multi-user.target.wants/sampan-registry.service";
  await sh(`useradd --system --home-dir /var/lib/sampan --shell /usr/sbin/nologin sampan
mkdir -p /etc/sampan /var/lib/sampan $(dirname ${link})
${configure}; echo data >/var/lib/sampan/file; echo '[Unit]' >${unit}; ln -s ${unit} ${link}`);
  const state = `id sampan; cat /var/lib/sampan/file ${link}`;
  const before = await sh(state);
  for (const step of ["dpkg --install /sampan.deb", upgrade]) {
    await sh(step);
    equal(await sh("cat /etc/sampan/registry.env*"), "SAMPAN_ADVISORY_FEED=off");
    match(await sh("runuser -u sampan -- /usr/bin/env sampan --version"), /\d+\.\d+\.\d+/);
  }
  await sh("dpkg --purge sampan; test ! -e /usr/lib/sampan");
  equal(await sh(state), before);
}

export async function checkDebServices(release: ReleaseUnderTest): Promise<void> {
  await withSystemd(await rootWithDeb(release), release.folder, useServices);
}

async function useServices(sh: Shell): Promise<void> {
  const eventually = (script: string) => waitFor(script, () => sh(script));
  const running = () =>
    sh(`systemctl list-units --state=active,activating --plain --no-legend 'sampan*' |
cut -d. -f1 | sort -u | xargs`);
  const enabled = () => sh("find /etc/systemd -name 'sampan*'");
  const invocation = (unit = "sampan-registry") =>
    sh(`systemctl show --property=InvocationID ${unit}`);
  const expectData = async () => {
    match(await eventually(`${asAdmin} project list`), /team-a/);
    equal(await eventually("sampan kv get hello"), "world");
  };

  await sh("dpkg --install /sampan.deb; dfget --help");
  equal(
    await sh("dpkg --verify sampan; systemd-analyze verify /lib/systemd/system/sampan-* 2>&1"),
    "",
  );
  equal(await running(), "");
  equal(await enabled(), "");
  equal(await sh("stat -c %a /etc/sampan/* | uniq"), "600");

  await sh(`${configure}; echo SAMPAN_ADMIN_PASSWORD=${password} >>/etc/sampan/registry.env`);
  await sh("systemctl enable --now sampan-registry sampan-kv");
  await eventually(`${asAdmin} project create team-a`);
  await eventually("sampan kv put hello world");
  const command = await eventually(
    "runuser -u sampan -- sampan supernode token --data /var/lib/sampan",
  );
  const agent = `SUPERNODES=127.0.0.1:8002\nSAMPAN_JOIN_TOKEN=${/join_\S+/.exec(command)?.[0]}`;
  await sh(`echo '${agent}' >>/etc/sampan/agent.env; systemctl enable --now sampan-agent`);
  await eventually("journalctl --unit=sampan-agent | grep 'joined the cluster'");

  const before = await invocation();
  const agentBefore = await invocation("sampan-agent");
  const socket = await invocation("sampan-agent.socket");
  match(socket, /=\w+/);
  await sh(upgrade);
  notEqual(await invocation(), before);
  notEqual(await invocation("sampan-agent"), agentBefore);
  equal(await invocation("sampan-agent.socket"), socket);
  await sh("systemctl stop sampan-agent");
  await eventually("! systemctl is-active sampan-agent.socket");
  await sh("systemctl start sampan-agent");
  equal(await running(), "sampan-agent sampan-kv sampan-registry");
  await expectData();

  await sh("dpkg --remove sampan; test ! -e /usr/lib/sampan; grep FEED /etc/sampan/registry.env");
  equal(await running(), "");
  await sh("dpkg --purge sampan; test ! -e /etc/sampan");
  equal(await enabled(), "");

  await sh(`dpkg --install /sampan.deb; ${configure}; systemctl start sampan-registry sampan-kv`);
  await expectData();
  await sh("systemctl stop sampan-kv; systemctl start sampan-pd");
  await eventually("sampan kv cluster status");
}

async function rootWithDeb({ archive, files, folder }: ReleaseUnderTest): Promise<string> {
  const root = await createRoot(folder);
  const version = /^sampan-(.+)-linux-/.exec(basename(archive))?.[1];
  const architecture = (await run("dpkg", ["--print-architecture"])).trim();
  await copyFile(join(files, `sampan_${version}_${architecture}.deb`), join(root, "sampan.deb"));
  return root;
}
