// How much `sampan apply` and `sampan export` read, and how many requests they have in flight.

import { deepEqual, equal, ok } from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { type TestContext, test } from "node:test";
import {
  type Api,
  type Document,
  exportOf,
  planChanges,
  readDocument,
  type Wanted,
} from "@sampan/state";
import { createServerClient } from "../admin/client/server-client.ts";
import { pushImage, startAdminSession } from "../testing/admin-session.ts";
import { startEndpoint } from "../testing/endpoint.ts";
import { password } from "../testing/running-server.ts";
import { apiOf } from "./server-state.ts";

const secret = "First-secret-1";

async function start(context: TestContext) {
  const { sampan, url } = await startAdminSession(context, { SAMPAN_WEBHOOK_ALLOW: "127.0.0.0/8" });
  const counts = { requests: 0, inFlight: 0, mostInFlight: 0 };
  function connect(user = "admin"): Api {
    const api = apiOf(
      createServerClient(url, { user, password: user === "admin" ? password : secret }),
    );
    return {
      url,
      async send(...request) {
        counts.requests += 1;
        counts.inFlight += 1;
        counts.mostInFlight = Math.max(counts.mostInFlight, counts.inFlight);
        return api.send(...request).finally(() => (counts.inFlight -= 1));
      },
    };
  }
  const apply = (document: object) =>
    sampan("apply -f -", /applied/, {
      input: JSON.stringify(document),
      environment: { SECRET: secret },
    });
  return { sampan, url, counts, connect, apply };
}

const several = <Item>(create: (name: string) => Item) =>
  Array.from({ length: 12 }, (_, index) => create(`other${index}`));

test("the projects and robots that a document does not name cost no requests", async (context) => {
  const { counts, connect, apply } = await start(context);
  const users = [{ name: "ann", email: "ann@example.com", password: { env: "SECRET" } }];
  await apply({ users, projects: [{ name: "shop", members: [{ user: "ann", role: "admin" }] }] });
  const document: Document = { labels: [], projects: [{ name: "shop" }] };
  async function requestsOf(user: string, prune: boolean): Promise<number> {
    counts.requests = 0;
    await readDocument(connect(user), {
      isRestricted: user !== "admin",
      wanted: { document, prune },
    });
    return counts.requests;
  }
  const measure = async () => [
    await requestsOf("admin", false),
    await requestsOf("admin", true),
    await requestsOf("ann", false),
  ];
  const alone = await measure();
  await apply({
    projects: several((name) => ({ name, public: true })),
    robots: several((name) => ({ name, permissions: ["audit-log:list"] })),
  });
  deepEqual(await measure(), alone);
});

test("a plan of one project lists the projects once, and no unrelated long list", async (context) => {
  const api = (await start(context)).connect();
  const paths: string[] = [];
  const recording: Api = {
    url: api.url,
    send(method, path, body) {
      paths.push(path.replace(/\?.*/, ""));
      return api.send(method, path, body);
    },
  };
  await readDocument(recording, {
    wanted: { document: { projects: [{ name: "shop" }] }, prune: false },
  });
  const long = ["/projects", "/users", "/overrides", "/reserved-names", "/replication/policies"];
  deepEqual(
    paths.filter((path) => long.includes(path)),
    ["/projects"],
  );
});

test("the plan of any section is the same as if everything had been read", async (context) => {
  const { sampan, url, connect } = await start(context);
  const host = await startEndpoint(context);
  const sample = new URL("../../src/state/testdata/everything.yaml", import.meta.url);
  const input = (await readFile(sample, "utf8")).replaceAll("127.0.0.1:1", host);
  const environment = { SECRET: secret, SLACK: `http://${host}/${secret}` };
  await sampan("apply -f -", /applied/, { input, environment });
  await sampan("apply -f -", /applied/, {
    input: `scanners: [{name: second, url: "http://${await startEndpoint(context)}"}]
projects: [{name: busy, scanner: second}]`,
  });
  await pushImage(url, "busy/web", "v1");
  const api = connect();
  const whole = await readDocument(api);
  const sections = Object.entries(whole.document).filter(([, value]) => Array.isArray(value));
  ok(sections.length > 10);
  for (const [section, listed] of sections) {
    for (const [items, prune] of [
      [[], true],
      [[], false],
      [listed, false],
    ] as const) {
      const wanted: Wanted = { document: { [section]: items }, prune };
      const [expected, actual] = [whole, await readDocument(api, { wanted })].map(
        ({ document, facts }) => planChanges(document, wanted.document, { prune, facts }),
      );
      // Only pruning reads the projects that may use such an object.
      const mayNameMore = !prune && /^(roles|labels|scanners|preheat_instances)$/.test(section);
      deepEqual(
        mayNameMore ? { ...actual, unlisted: expected?.unlisted } : actual,
        expected,
        section,
      );
    }
  }
});

test("an export is the same however many requests are in flight", async (context) => {
  const { counts, connect, apply } = await start(context);
  const robots = several((name) => ({ name, permissions: ["repository:pull"] })).slice(0, 3);
  await apply({ projects: several((name) => ({ name, robots })) });
  const exports = [];
  for (const requestsMax of [1, 8]) {
    counts.mostInFlight = 0;
    exports.push(exportOf(await readDocument(connect(), { requestsMax })));
    equal(counts.mostInFlight, requestsMax);
  }
  deepEqual(exports[1], exports[0]);
});
