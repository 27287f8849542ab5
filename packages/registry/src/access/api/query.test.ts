// Query parameters in the forms that Harbor's clients send.

import assert from "node:assert/strict";
import { check } from "./testing/api-world.ts";

const namesIn = (list: readonly { name: string }[]) => list.map(({ name }) => name).join(" ");

check("booleans, empty values and page sizes are parsed as in Harbor", async ({ call }) => {
  const expected = {
    "public=True": "library",
    "public=1": "library",
    "public=YES": "library",
    "public=False": "team",
    "public=maybe": "team",
    "public=false&public=true": "library",
    "q=public%3DTrue": "library",
    "public=&owner=&page=&page_size=&sort=": "library team",
    "page_size=-1": "library team",
    "page=-3&page_size=1": "library",
    "sort=-Name": "team library",
    "sort=repo_count": "library team",
    "name=LIB": "library",
    "q=name%3D~TEA": "team",
    "q=project_id%3D%7B1%7D": "library",
  };
  for (const [query, names] of Object.entries(expected)) {
    const { status, json } = await call(`GET /api/v2.0/projects?${query}`);
    assert.equal(status === 200 ? namesIn(json) : status, names, query);
  }
  assert.equal((await call("GET /api/v2.0/projects?page_size=101")).status, 400);
});

check("boolean headers are parsed like boolean parameters", async ({ call }) => {
  const created = await call("POST /api/v2.0/projects", {
    body: { project_name: "1" },
    headers: { "X-Resource-Name-In-Location": "True" },
  });
  assert.equal(created.headers.get("location"), "/api/v2.0/projects/1");
  const found = await call("GET /api/v2.0/projects/1", {
    headers: { "X-Is-Resource-Name": "True" },
  });
  assert.equal(found.json.name, "1");
});

check("a search for a label ignores case", async ({ call }) => {
  await call("POST /api/v2.0/labels", { body: { name: "Approved", scope: "g" } });
  for (const query of ["name=aPP", "q=name%3D~aPP"]) {
    assert.equal(namesIn((await call(`GET /api/v2.0/labels?scope=g&${query}`)).json), "Approved");
  }
});
