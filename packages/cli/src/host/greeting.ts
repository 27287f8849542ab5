// Formats the startup message of `sampan up`: the generated password and the first commands to try.

import { type Config, isLoopback, localUrl } from "@sampan/server/config";
import type { RegistryReady } from "@sampan/server/roles/registry";
import { commandToJoin } from "../program-name.ts";

export function passwordBox(
  password: string,
  dataDirectory: string | null,
  program: string,
): string {
  const data = dataDirectory === null ? "" : ` --data ${dataDirectory}`;
  return box([
    "Created the user admin with this password:",
    "",
    `    ${password}`,
    "",
    "It is shown only once and stored as a hash. To reset it, stop the server and run:",
    `${program} user reset-password admin${data}`,
  ]);
}

/** `output` is `log` if the message may be stored, so that it must not contain a join token. */
export function welcome(
  ready: RegistryReady,
  config: Config,
  program: string,
  output: "terminal" | "log" = "terminal",
): string {
  const { supernode } = ready;

  const url = config.externalUrl ?? ready.tlsUrl ?? localUrl(ready.listen);
  const facts = [
    ["registry", url],
    ["web portal", "open the same address in a browser"],
    ["admin port", ready.adminListen === null ? "off" : `${localUrl(ready.adminListen)}/debug`],
    ["data", ready.dataDirectory],
    ["user", config.auth === "none" ? "anonymous, with full access (auth: none)" : "admin"],
  ];
  return [
    "",
    `Sampan ${ready.version} is ready.`,
    "",
    ...facts.map(([name, value]) => `  ${name?.padEnd(12)}${value}`),
    "",
    "Push and pull a first image with podman, skopeo or docker:",
    "",
    ...firstPush(url, config.auth === "password").map((line) => `  ${line}`.trimEnd()),
    "",
    ...adminVerbs(url, config.auth === "password", program),
    "",
    ...(supernode === null
      ? []
      : [
          ...(output === "log"
            ? tokenCommand(config.data, program)
            : joinCommand(supernode, program)),
          "",
        ]),
    "Stop with Ctrl-C.",
    "",
    "",
  ].join("\n");
}

function adminVerbs(url: string, login: boolean, program: string): string[] {
  const where = program === "npx sampan" ? " in this directory" : "";
  return [
    `Manage projects, users and robot accounts from another terminal${where}:`,
    "",
    login ? `  ${program} login -u admin ${url}` : `  export SAMPAN_URL=${url}`,
    `  ${program} project create team-a`,
    `  ${program} --help`,
  ];
}

function tokenCommand(dataDirectory: string | null, program: string): string[] {
  return [
    `Nodes can share images over P2P (${program} docs peers). To print the command to join, run:`,
    "",
    `  ${program} supernode token${dataDirectory === null ? "" : ` --data ${dataDirectory}`}`,
  ];
}

/** The lifetime of the printed join token. `sampan supernode token` creates a new one. */
const tokenLifeMs = 24 * 3_600_000;

function joinCommand(
  { address, createToken }: NonNullable<RegistryReady["supernode"]>,
  program: string,
): string[] {
  const isHere = isLoopback(address.slice(0, address.lastIndexOf(":")));
  const command = commandToJoin(program, { address, token: createToken(tokenLifeMs) });
  const opening = "Nodes can share images over P2P instead of all pulling from this server";
  if (isHere) {
    return [
      `${opening} (${program} docs peers).`,
      "To let other machines join, start with --listen :8080. To try it on this machine, run:",
      "",
      `  ${command}`,
    ];
  }
  return [
    `${opening}. Install`,
    "Sampan on each node (sampan docs peers) and run this within 24 hours:",
    "",
    `  ${command}`,
  ];
}

/** Docker allows plain HTTP on loopback by default; podman and skopeo need a flag. */
function firstPush(url: string, login: boolean): string[] {
  const { host, protocol } = new URL(url);
  const image = `${host}/library/alpine:3`;
  const tls = protocol === "https:" ? "" : " --tls-verify=false";
  const skopeoTls = protocol === "https:" ? "" : " --dest-tls-verify=false";
  const creds = login ? " --dest-creds admin:PASSWORD" : "";
  return [
    ...(login ? [`podman login${tls} -u admin ${host}`] : []),
    "podman pull docker.io/library/alpine:3",
    `podman tag docker.io/library/alpine:3 ${image}`,
    `podman push${tls} ${image}`,
    `podman pull${tls} ${image}`,
    "",
    `skopeo copy${skopeoTls}${creds} docker://docker.io/library/alpine:3 docker://${image}`,
    "",
    ...(login ? [`docker login -u admin ${host}`] : []),
    `docker pull alpine:3 && docker tag alpine:3 ${image} && docker push ${image}`,
  ];
}

function box(lines: readonly string[]): string {
  const width = Math.max(...lines.map((line) => line.length));
  const edge = "─".repeat(width + 4);
  const rows = lines.map((line) => `│  ${line.padEnd(width)}  │`);
  return `\n┌${edge}┐\n${rows.join("\n")}\n└${edge}┘\n`;
}
