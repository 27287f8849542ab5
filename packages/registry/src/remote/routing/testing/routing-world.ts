// A registry with a mirror of Docker Hub, for the tests of mirrors and virtual projects.

import { equal } from "node:assert/strict";
import type { TestContext } from "node:test";
import { content, type TestImage } from "@sampan/oci/testing";
import { adminLogin, imageOf, openProxyWorld } from "../../proxy-cache/testing/proxy-world.ts";

export const [outside, inside, other] = [imageOf("outside"), imageOf("inside"), imageOf("other")];
export const [outsideDigest, insideDigest, otherDigest] = [outside, inside, other].map(
  ({ manifest }) => manifest.digest,
);
export const json = ({ body }: { readonly body: Buffer }) => JSON.parse(body.toString());

/** `hub` is the public mirror of Docker Hub, and `corp` is a private project. */
export async function open(context: TestContext, { runsJobs = false } = {}) {
  const world = await openProxyWorld(context, {
    hasLogins: true,
    runsJobs,
    metadata: { public: "true" },
  });
  const { send } = world;
  async function api(status: number, method: string, path: string, body?: object) {
    const answer = await world.api(method, path, body);
    equal(answer.status, status, answer.body.toString());
    return answer;
  }
  async function token(scope: string, login?: string) {
    const headers = login === undefined ? {} : { authorization: login };
    const issued = await send("GET", `/service/token?scope=repository:${scope}`, { headers });
    return { headers: { authorization: `Bearer ${json(issued).token}` } };
  }
  const get = async (name: string, path: string, login?: string) =>
    send("GET", `/v2/${name}/${path}`, await token(`${name}:pull`, login));
  const create = (name: string, fields: object = {}, status = 201) =>
    api(status, "POST", "/projects", { project_name: name, public: true, ...fields });
  await api(200, "PUT", "/projects/hub", { mirror_host: "index.docker.io" });
  await create("corp", { public: false });
  return {
    ...world,
    api,
    token,
    get,
    create,
    /** Returns the digest, or the status of a failure. */
    async resolve(name: string, reference = "v1", login?: string) {
      const { status, headers } = await get(name, `manifests/${reference}`, login);
      return status === 200 ? headers["docker-content-digest"] : status;
    },
    async push(
      name: string,
      image: TestImage,
      tag = "v1",
      { login = adminLogin, status = 201 } = {},
    ) {
      const { manifest, config, layers } = image;
      const headers = { authorization: login, "content-type": manifest.mediaType };
      for (const { digest, bytes } of [config, ...layers]) {
        await send("POST", `/v2/${name}/blobs/uploads/?digest=${digest}`, { headers, body: bytes });
      }
      const put = await send("PUT", `/v2/${name}/manifests/${tag}`, {
        headers,
        body: manifest.bytes,
      });
      equal(put.status, status, put.body.toString());
      return put.body.toString();
    },
    /** Adds an image to the upstream, whose tag list then has the repository. */
    publish(name: string, image: TestImage) {
      world.upstream.add(image, "v1", name);
      const tags = content("application/json", Buffer.from('{"tags":["v1"]}'));
      world.upstream.contents.set(`${name}/tags/list`, tags);
    },
    async createAs(authorization: string, project_name: string, status = 201) {
      const headers = { authorization, "content-type": "application/json" };
      const body = JSON.stringify({ project_name, public: true });
      equal((await send("POST", "/api/v2.0/projects", { headers, body })).status, status);
    },
    async addUser(roles: Record<string, object>) {
      const [username, password] = ["ann", "Correct-horse-2"];
      await api(201, "POST", "/users", {
        username,
        password,
        email: "ann@example.com",
        realname: "Ann",
      });
      for (const [project, role] of Object.entries(roles)) {
        await api(201, "POST", `/projects/${project}/members`, {
          member_user: { username },
          ...role,
        });
      }
      return `Basic ${btoa(`${username}:${password}`)}`;
    },
  };
}
