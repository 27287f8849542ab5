import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { dfgetMain, main } from "../main.ts";
import { createTestTerminal } from "../testing/terminal.ts";
import { createReport } from "./report.ts";
import { readRequest } from "./request.ts";

const environment = { DFGET_AGENT: "off" };

async function setUp(t: TestContext) {
  const folder = await mkdtemp(join(tmpdir(), "sampan-get-"));
  const requests: string[] = [];
  const server = createServer((request, response) => {
    requests.push(`${request.url} ${JSON.stringify(request.headers)}`);
    response.statusCode = request.headers["x-key"] === "secret" ? 200 : 403;
    response.end("content");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(async () => {
    server.close().closeAllConnections();
    await rm(folder, { recursive: true, force: true });
  });
  return { folder, requests, address: `127.0.0.1:${(server.address() as AddressInfo).port}` };
}

test("sampan get saves a file under its name in the URL, and keeps an existing one", async (t) => {
  const { folder, address } = await setUp(t);
  const args = ["get", `http://${address}/a%20b.txt`, "-O", `${folder}/`, "-H", "X-Key: secret"];
  const terminal = createTestTerminal({ environment });
  assert.equal(await main(args, terminal), 0, terminal.errors());
  assert.equal(await readFile(join(folder, "a b.txt"), "utf8"), "content");
  assert.equal(await main(args, terminal), 1);
  assert.match(terminal.errors(), /already exists; use --overwrite/);
  const overwriting = createTestTerminal({ environment: { ...environment, DFGET_OVERWRITE: "1" } });
  assert.equal(await main(args, overwriting), 0);
});

test("dfget reports a refusal without the URL's secrets, and leaves no file", async (t) => {
  const { folder, address } = await setUp(t);
  const terminal = createTestTerminal({ environment });
  const args = ["-u", `http://me:secret@${address}/a?sig=secret`, "-o", join(folder, "a")];
  assert.equal(await dfgetMain(args, terminal), 1);
  assert.match(terminal.errors(), /^dfget: cannot download http:.*403/m);
  assert.doesNotMatch(terminal.errors(), /secret/);
  assert.deepEqual(await readdir(folder), []);
});

test("another program on the agent's port gets neither the URL nor the headers", async (t) => {
  const { folder, address, requests } = await setUp(t);
  const terminal = createTestTerminal();
  const args = [`http://${address}/secret`, "-O", join(folder, "a"), "-H", "X-Key: secret"];
  assert.equal(
    await dfgetMain([...args, "--agent", address, "--disable-back-to-source"], terminal),
    1,
  );
  assert.match(terminal.errors(), /no agent that serves files answers at/);
  assert.doesNotMatch(requests.join(), /secret/);
});

test("dfget says that the named agent is missing, and downloads from the source", async (t) => {
  const { folder, address } = await setUp(t);
  const other = await setUp(t);
  const terminal = createTestTerminal();
  const args = [`http://${address}/a`, "-O", join(folder, "a"), "-H", "X-Key: secret"];
  assert.equal(await dfgetMain([...args, "--agent", other.address], terminal), 0);
  assert.match(terminal.errors(), /no agent that serves files answers at .*; continuing without/);
  assert.equal(await readFile(join(folder, "a"), "utf8"), "content");
  assert.doesNotMatch(other.requests.join(), /secret/);
});

test("invalid usage names the flag or variable, and not a secret", async (t) => {
  const url = `http://${(await setUp(t)).address}/a`;
  const cases: readonly (readonly [readonly string[], RegExp, object?])[] = [
    [[], /name the URL/],
    [["me:secret@host/a"], /needs a scheme and a host/],
    [["hdfs://host/a"], /hdfs:\/\/ URLs are not supported/],
    [[`${url}/`], /names a directory/],
    [[`${url}%2F..%2Fb`], /does not end with a file name/],
    [[url, "-O", "-"], /standard output is not supported/],
    [[url, "-H", "Bearer secret"], /--header: expected/],
    [[url, "--digest", "sha256:ab"], /--digest: .* 64 hexadecimal digits/],
    [[url, "-r", "--digest", "crc32:1"], /--digest has no effect on a directory/],
    [[url, "--timeout", "30"], /--timeout: "30" has no unit/],
    [[url], /DFGET_TIMEOUT: "99d" exceeds/, { DFGET_TIMEOUT: "99d" }],
    [[url, "--connections", "0"], /from 1 to 32/],
    [[url, "--storage-region", "x"], /no effect without an s3/],
    [[url, "-I", "a"], /--include-files has no effect without --recursive/],
    [[url, "-r", "-O", "d", "-I", "../a"], /--include-files "..\/a": expected a path below/],
    [[url, "-l", "loud"], /--log-level: "loud" is not a level/],
    [[url, "--force-hard-link", "--transfer-from-dfdaemon"], /no effect with --force-hard-link/],
    [[url, "--token", "secret"], /no effect without --supernode/],
    [[url, "--supernode", "127.0.0.1:1"], /needs a join token/],
  ];
  for (const [args, expected, variables] of cases) {
    const terminal = createTestTerminal({ environment: { ...environment, ...variables } });
    assert.equal(await dfgetMain(args, terminal), 2, args.join(" "));
    assert.match(terminal.errors(), expected);
    assert.doesNotMatch(terminal.errors(), /secret/);
  }
});

test("Dragonfly's flags label a download, or are ignored with a warning", async (t) => {
  const { folder, address, requests } = await setUp(t);
  const terminal = createTestTerminal({ environment });
  const flags = "--tag v1 -p 3 --piece-length 4mib --ms-token secret --console -l trace".split(" ");
  const args = [`http://${address}/a`, "-O", `${folder}/`, "-H", "X-Key: secret", ...flags];
  assert.equal(await dfgetMain(args, terminal), 0, terminal.errors());
  assert.match(requests.join(), /"x-dragonfly-tag":"v1"/);
  assert.match(terminal.errors(), /warning: --priority has no effect.*a: 7 B from the source/s);
  assert.doesNotMatch(terminal.errors(), /secret/);
});

test("--include-files selects paths, patterns and directories", async () => {
  const flags = { output: "out", includeFiles: ["*.json", "sub/", "x/a.bin"] };
  const { directory } = await readRequest("s3://bucket/", flags, createTestTerminal());
  const paths = ["a.json", "sub/b/c", "x/a.bin", "a.bin", "x/a.json", "subway"];
  assert.deepEqual(
    paths.filter((path) => directory?.include?.(path)),
    paths.slice(0, 3),
  );
});

test("a flag overrides its variable, and only a named agent is required", async () => {
  const variables = { DFGET_TIMEOUT: "1m", DFGET_RATE_LIMIT: "2M/s", DFGET_STORAGE_REGION: "eu" };
  const request = await readRequest(
    "s3://bucket/key",
    { timeout: "0" },
    createTestTerminal({ environment: variables }),
  );
  assert.deepEqual([request.timeoutMs, request.rate, request.s3.region], [null, 2 ** 21, "eu"]);
  assert.deepEqual(request.agent, { address: "127.0.0.1:4001", required: false });
});

test("a terminal shows a bar that counts resumed bytes, and erases it at the end", () => {
  const terminal = { ...createTestTerminal(), errorColumns: () => 100 };
  let nextFrame = () => {};
  const timer = (_: number, fire: () => void) => {
    nextFrame = fire;
    return { cancel() {} };
  };
  const clock = { monotonic: () => 0, timer };
  const report = createReport(terminal, { clock, source: "http://host/a", showsProgress: true });
  report.planned(1, "from the source");
  const observer = report.observe("out/a.bin");
  observer.started(1000, 200);
  observer.received(300);
  nextFrame();
  assert.match(terminal.errors(), /a\.bin +\[={12} {12}\] +50 %/);
  report.close();
  assert.ok(terminal.errors().endsWith("\u001b[1A\r\u001b[J"));
});
