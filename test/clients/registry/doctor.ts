// `sampan doctor` and `sampan login` behind nginx, which has one port for each common mistake.

import { deepEqual, equal, match } from "node:assert/strict";
import { freeAddress } from "@sampan/env/testing/ports";
import { tryRun } from "../../harness/command.ts";
import type { Bench, Check, Client } from "../client.ts";
import { authorityNeeds, issueCertificate } from "./authority.ts";
import { nginxNeeds, runNginx } from "./nginx.ts";
import { sampanProgram } from "./registry-under-test.ts";

/** These are the directives that the remedies name. */
const correct = {
  host: "proxy_set_header Host $http_host;",
  proto: "proxy_set_header X-Forwarded-Proto $scheme;",
  size: "client_max_body_size 0;",
  other: "",
};

interface Setup {
  readonly name: string;
  readonly change: Partial<typeof correct>;
  readonly finds: readonly string[];
  readonly login?: { readonly code: number; readonly prints: RegExp };
}

const setups: readonly Setup[] = [
  {
    name: "nothing behind a correct proxy",
    change: {},
    finds: [],
    login: { code: 0, prints: /^$/ },
  },
  {
    name: "three mistakes in nginx's defaults",
    change: { host: "", proto: "", size: "" },
    finds: ["error proxy-forwarded-proto", "error proxy-host", "error proxy-body-limit"],
    login: { code: 0, prints: /X-Forwarded-Proto.*\n.*Host header/ },
  },
  {
    name: "a Host without its port, and a limit of 500 MB",
    change: { host: "proxy_set_header Host $host;", size: "client_max_body_size 500m;" },
    finds: ["error proxy-host", "warning proxy-body-limit"],
  },
  {
    name: "a removed Authorization",
    change: { other: 'proxy_set_header Authorization "";' },
    finds: ["error proxy-authorization"],
    login: { code: 1, prints: /removes the Authorization header/ },
  },
  {
    name: "a token service that is not passed on",
    change: { other: "location /service/ { return 404; }" },
    finds: ["error token-realm"],
  },
];

export const doctor: Client = {
  name: "doctor",
  needs: [...nginxNeeds, ...authorityNeeds],
  needsRoot: false,
  onlyWay: "http",
  async prepare(bench) {
    const { authority, certificate, key } = await issueCertificate(bench.folder, "localhost");
    const checks: Check[] = [];
    let servers = `ssl_certificate ${certificate}; ssl_certificate_key ${key};\n`;
    let address = "";
    for (const setup of setups) {
      address = await freeAddress();
      servers += `server {
        listen ${address} ssl;
        proxy_request_buffering off;
        ${Object.values({ ...correct, ...setup.change }).join("\n")}
        location / { proxy_pass http://${bench.registry.host}; }
      }\n`;
      const url = `https://localhost:${address.split(":")[1]}`;
      checks.push({
        name: `finds ${setup.name}`,
        run: () => examine(bench, setup, url, authority),
      });
    }
    bench.atEnd((await runNginx(bench.folder, servers, address)).stop);
    return checks;
  },
};

async function examine(
  { folder, registry }: Bench,
  setup: Setup,
  url: string,
  authority: string,
): Promise<void> {
  const environment = {
    HOME: folder,
    NODE_EXTRA_CA_CERTS: authority,
    SAMPAN_URL: url,
    SAMPAN_USER: registry.username,
    SAMPAN_PASSWORD: registry.password,
  };
  const sampan = (...words: string[]) =>
    tryRun(process.execPath, [sampanProgram(), ...words], {
      environment,
      inheritEnvironment: false,
    });
  const findings: Record<"check" | "severity" | "object", string>[] = JSON.parse(
    (await sampan("doctor", "--json")).stdout,
  ).findings;
  // Other clients share the registry, and may have caused findings of its own.
  const found = findings.filter(({ object }) => object === url);
  deepEqual(
    found.map(({ severity, check }) => `${severity} ${check}`),
    setup.finds,
  );
  if (setup.login === undefined) return;
  const { code, stderr } = await sampan("login");
  equal(code, setup.login.code, stderr);
  match(stderr, setup.login.prints);
}
