import assert from "node:assert/strict";
import test from "node:test";
import { repository, value } from "../../../base/meta/testing/meta-world.ts";
import { openStandIn } from "../testing/stand-in.ts";

test("an ECR endpoint at the API's address follows links to its own account only", async (context) => {
  const api = "api.ecr.eu-west-1.amazonaws.com";
  const own = "123456789012.dkr.ecr.eu-west-1.amazonaws.com";
  const other = own.replace("123", "999");
  const login = { authorizationToken: btoa("AWS:temporary"), proxyEndpoint: `https://${own}` };
  const firstPage = (host: string) => () => ({
    json: { tags: ["v1"] },
    headers: { link: `<https://${host}/v2/app/tags/list?last=x>; rel="next"` },
  });
  const { client } = await openStandIn(
    context,
    {
      type: "aws-ecr",
      url: `https://${api}`,
      credentials: { username: "ann", password: "secret" },
    },
    {
      [`POST ${api}/`]: () => ({ json: { authorizationData: [login] } }),
      [`GET ${own}/v2/app/tags/list`]: firstPage(own),
      [`GET ${own}/v2/app/tags/list?last=x`]: () => ({ json: { tags: ["v2"] } }),
      [`GET ${own}/v2/web/tags/list`]: firstPage(other),
    },
  );
  assert.deepEqual(value(await client.repository(repository("app")).listTags()), ["v1", "v2"]);
  await assert.rejects(client.repository(repository("web")).listTags(), /another host/);
});
