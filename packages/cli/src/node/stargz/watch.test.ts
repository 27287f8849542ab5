import { equal, rejects } from "node:assert/strict";
import { chmod, mkdir, mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { findKubelet } from "./watch.ts";

test("only the host's own kubelet names the programs that the watcher runs", async (context) => {
  const root = await mkdtemp(join(tmpdir(), "sampan-watch-"));
  context.after(() => rm(root, { recursive: true }));
  const self = process.getuid?.() ?? 0;
  const addKubelet = async (id: number, { uid = self, mode = 0o755, files = root }) => {
    const at = (name: string) => join(root, "proc", String(id), name);
    await mkdir(at(""), { recursive: true });
    await writeFile(at("cmdline"), `kubelet\0--kubeconfig=/${id}\0`);
    await writeFile(at("status"), `Name:\tkubelet\nUid:\t${uid}\t${self}\n`);
    await writeFile(at("exe"), "");
    await chmod(at("exe"), mode);
    await symlink(files, at("root"));
  };
  await addKubelet(1, { uid: self + 1 });
  await addKubelet(2, { files: join(root, "proc") });
  await addKubelet(3, { mode: 0o4755 });
  await rejects(findKubelet(root, {}), /no kubelet is running/);
  await addKubelet(4, {});
  equal((await findKubelet(root, {})).kubeconfig, "/4");
});
