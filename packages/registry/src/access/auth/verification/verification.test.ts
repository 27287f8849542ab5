import { equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { changeUser } from "../../users/users.store.ts";
import { withAuth } from "../testing/auth-world.ts";
import { revalidateMs } from "./credential-cache.ts";

for (const where of ["this", "another"]) {
  test(`a user disabled by ${where} process cannot share an older verification`, (context) =>
    withAuth(async ({ store, auth, addUser, pass }) => {
      const { id, authorization } = await addUser("ann");
      const identify = () => auth.identify({ authorization, clientAddress: null });
      ok((await identify()).ok);
      pass(revalidateMs);

      const before = await store.snapshot();
      let resume = () => {};
      const slowRead = new Promise((resolve) => (resume = () => resolve(before)));
      context.mock.method(store, "snapshot", () => slowRead, { times: 1 });
      const earlier = identify();
      ok(
        (await changeUser(store, { id, fields: { disabled: true }, actor: "admin", nowMs: 0 })).ok,
      );
      if (where === "this") auth.revalidate();
      else pass(revalidateMs);
      const later = identify();
      resume();
      equal((await earlier).ok, true);
      equal((await later).ok, false);
    }));
}
