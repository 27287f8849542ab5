import { deepEqual, equal, match, ok } from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { fileAt } from "./conformance.ts";
import { listFiles } from "./list-files.ts";
import { createMemoryFileSource } from "./memory-file-source.ts";
import { resolveS3, type S3Options } from "./s3.ts";
import { serveHttp } from "./testing/served-files.ts";
import { serveFtp } from "./testing/served-ftp.ts";
import { env, openOrigin } from "./testing/test-origin.ts";

const variables = { AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "secret" };

/** Returns `path url` for each file, or the refusal's message. */
async function list(t: TestContext, url: string, s3: S3Options = { variables }): Promise<string> {
  const options = { origin: openOrigin(t), s3, filesMax: 3 };
  const listed = await listFiles(fileAt(url), options, new AbortController().signal);
  if (!listed.ok) return listed.error.message;
  return listed.value.map(({ path, file }) => `${path} ${file.url}`).join("\n");
}

test("an index page is followed only into its own directory", async (t) => {
  const pages: Record<string, string[]> = {
    "/d/": ["../", "?C=N", "/other", "//a.example/d/x", "..%2Fx", "a&amp;b%20c", "/d/sub/"],
    "/d/sub/": ["../", "./", "100%25"],
    "/many/": ["1", "2", "3", "4"],
    "/bad/": ["..%5Cx"],
  };
  const base = await serveHttp(t, (request, response) => {
    const links = pages[request.url ?? ""] ?? ["loop/"];
    response.end(links.map((link) => `<A class=x HREF="${link}">x</a>`).join(""));
  });
  equal(await list(t, `${base}/d`), `a&b c ${base}/d/a%26b%20c\nsub/100% ${base}/d/sub/100%25`);
  match(await list(t, `${base}/many/`), /more than 3 files/);
  match(await list(t, `${base}/bad/`), /not a safe file name/);
  match(await list(t, `${base}/loop/`), /more than 32 levels/);
});

test("an FTP directory is listed without its links, and an unsafe name is refused", async (t) => {
  const row = (type: string, name: string) => `${type}rwxr-xr-x 1 0 0 1 Jan 01 2020 ${name}\r\n`;
  const listings = {
    "d/": row("-", "a b") + row("d", "sub") + row("l", "link -> /") + row("d", ".."),
    "d/sub/": row("-", "c"),
    "bad/": row("-", "../x"),
  };
  const base = await serveFtp(t, createMemoryFileSource(), { listings });
  equal(await list(t, `${base}/d`), `a b ${base}/d/a%20b\nsub/c ${base}/d/sub/c`);
  match(await list(t, `${base}/bad`), /not a safe file name/);
});

test("an S3 prefix is listed page by page, and an unsafe key is refused", async (t) => {
  const endpoint = await serveHttp(t, (request, response) => {
    if (request.headers.authorization === undefined) return void response.writeHead(403).end();
    const query = new URL(request.url ?? "", "http://a.example").searchParams;
    const keys = (...names: string[]) =>
      names.map((name) => `<Contents><Key>${query.get("prefix")}${name}</Key></Contents>`).join("");
    const token = query.get("continuation-token");
    if (token === "a+b=") {
      const next =
        query.get("prefix") === "cut/" ? "" : "<NextContinuationToken>c</NextContinuationToken>";
      return void response.end(
        `<ListBucketResult><IsTruncated>true</IsTruncated>${next}</ListBucketResult>`,
      );
    }
    const body =
      token === "c"
        ? keys(query.get("prefix") === "bad/" ? "../x" : "sub/c")
        : `${keys("", "a&amp;?")}<NextContinuationToken>a+b=</NextContinuationToken>`;
    response.end(`<ListBucketResult>${body}</ListBucketResult>`);
  });
  const s3 = { endpoint, variables };
  equal(await list(t, "s3://box/d", s3), "a&? s3://box/d/a%26%3F\nsub/c s3://box/d/sub/c");
  match(await list(t, "s3://box/cut", s3).catch(String), /no continuation token/);
  match(await list(t, "s3://box/bad/", s3), /not a safe file name/);
  match(await list(t, "s3://box/d", { endpoint, variables: {} }), /HTTP 403/);
});

test("an S3 URL is presigned, and every parameter of the signature is filtered", async () => {
  const given = { ...variables, AWS_SESSION_TOKEN: "t", AWS_ENDPOINT_URL: "http://127.0.0.1:1" };
  const resolve = (url: string, s3: Partial<S3Options> = {}) =>
    resolveS3(env, fileAt(url), { variables: given, ...s3 });
  const signed = await resolve("s3://box/a b+%23", { region: "eu-west-1" });
  ok(signed.ok);
  const url = new URL(signed.value.url);
  equal(url.origin + url.pathname, "http://127.0.0.1:1/box/a%20b%2B%23");
  match(url.searchParams.get("X-Amz-Credential") ?? "", /^id\/\d+\/eu-west-1\/s3/);
  deepEqual([...url.searchParams.keys()].sort(), [...signed.value.filteredQueryParams].sort());
  const open = await resolve("s3://box/a", { variables: { AWS_ENDPOINT_URL: url.origin } });
  equal(open.ok && open.value.url, "http://127.0.0.1:1/box/a");
  for (const bad of ["s3://box/dir/", "s3://box/a/../b", "s3:///a"]) ok(!(await resolve(bad)).ok);
  ok(!(await resolve("s3://box/a", { variables: { AWS_ACCESS_KEY_ID: "id" } })).ok);
});
