// The pages for operators: the P2P network, backups and the API explorer, and a robot's Secret.

import { equal, match, rejects } from "node:assert/strict";
import type { ApiP2pStatus } from "@sampan/registry/schema";
import { createRegistryClient } from "../replication/registry-client.ts";
import { sampan } from "../swarm/cluster.ts";
import { password } from "./demo/site.ts";
import {
  button,
  downloaded,
  openDialog,
  submit,
  type TabCheck,
  tableRow,
  textbox,
} from "./fixture.ts";

export const operationFlows: readonly TabCheck[] = [
  {
    name: "merges two supernodes, and shows one that stops and returns",
    user: "admin",
    async run({ page }, { site, swarm }) {
      await page.goto("/admin/p2p");
      await tableRow(page, swarm.supernode.invitation.address)
        .getByText("Up", { exact: true })
        .waitFor();
      await tableRow(page, "west").getByText("Connected", { exact: true }).waitFor();
      equal(
        (await site.api.read<ApiP2pStatus>("/system/p2p")).totals?.connected_nodes,
        swarm.agents.length,
      );
      await swarm.supernode.daemon.stop();
      await page.getByText("1 of 2 supernodes cannot be read").waitFor();
      const down = page.getByText("Down", { exact: true });
      await down.waitFor();
      await swarm.supernode.restart();
      await down.waitFor({ state: "detached" });
    },
  },
  {
    name: "shows scheduled, running and failed backups",
    user: "admin",
    async run({ page }, { site }) {
      const login = { SAMPAN_URL: site.url, SAMPAN_PASSWORD: password };
      await rejects(sampan(["backup", "create", `${import.meta.filename}/below-a-file`], login));
      const { id } = (await (await site.api.send("POST", "/system/backups")).json()) as {
        id: string;
      };
      await page.goto("/admin/backups");
      await page.getByText("keeps the newest 7").waitFor();
      await page
        .getByRole("alert", { name: "The last backup failed" })
        .getByText("below-a-file")
        .waitFor();
      const running = page.getByText("A backup has been running since");
      await running.waitFor();
      await site.api.send("DELETE", `/system/backups/${id}`);
      await running.waitFor({ state: "detached" });
    },
  },
  {
    name: "finds and sends requests in the API explorer",
    user: "project-admin",
    async run({ page, allowStatus }, { site }) {
      await page.goto("/explorer");
      await page
        .getByPlaceholder("Filter by name, method or path")
        .fill("repository get repositories");
      const read = await openDialog(page, "Get repository");
      await textbox(read, "project").fill("shop");
      await textbox(read, "repository").fill("charts/storefront");
      await button(read, "Send").click();
      await read.getByText('"name": "shop/charts/storefront"').waitFor();
      const url = `${site.url}/api/v2.0/projects/shop/repositories/charts%252Fstorefront`;
      equal(await read.getByRole("code").textContent(), `curl -u project-admin '${url}'`);

      allowStatus(409, /projects$/);
      await page.goto("/explorer?operation=createProject");
      const write = page.getByRole("dialog", { name: "Create project" });
      await textbox(write, "Request body").fill('{"project_name": "explored"}');
      for (const status of [201, 409]) {
        await button(write, "Send").click();
        await button(write, "Confirm POST").click();
        await write.getByText(`HTTP ${status}`).waitFor();
      }
    },
  },
  {
    name: "downloads a robot's login as a Kubernetes Secret",
    user: "project-admin",
    async run({ page }, { site }) {
      await page.goto("/projects/shop/robots");
      const dialog = await openDialog(page, "New robot");
      await textbox(dialog, "Name").fill("pod_puller");
      await submit(dialog, "Create");
      const yaml = await downloaded(button(page, "Download Kubernetes Secret"));
      match(yaml, /name: "robot-shop.pod-puller"/);
      const { auths } = JSON.parse(atob(/dockerconfigjson: (.*)/.exec(yaml)?.[1] ?? ""));
      const robot = createRegistryClient(site.url, async () => ({
        authorization: `Basic ${auths[site.host].auth}`,
      }));
      equal((await robot.request("GET", "/v2/shop/catalog/tags/list")).status, 200);
    },
  },
];
