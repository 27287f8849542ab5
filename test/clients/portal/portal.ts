// Drives Chromium through the web portal of a registry that holds the demo's data. Every check
// also fails on a console error and on a request to another host.

import type { Bench, Check, Client } from "../client.ts";
import { actionsFlow } from "./actions-flow.ts";
import { blockFlow } from "./block-flow.ts";
import { browseFlows } from "./browse-flows.ts";
import { browserNeeds, launchBrowser } from "./browser.ts";
import { conflictFlow, permissionFlow } from "./conflicts/flows.ts";
import { warningFlows } from "./conflicts/warnings.ts";
import { startDemo } from "./demo/demo.ts";
import { factsFlow } from "./facts-flow.ts";
import { inNewTab } from "./fixture.ts";
import { flows } from "./flows.ts";
import { healthFlow } from "./health-flow.ts";
import { inputFlow } from "./input-flow.ts";
import { limitFlow } from "./limit-flow.ts";
import { modelFlow } from "./model-flow.ts";
import { operationFlows } from "./operation-flows.ts";
import { policiesFlow } from "./policies-flow.ts";
import { reportFlow } from "./report-flow.ts";
import { retentionFlow } from "./retention-flow.ts";
import { roleFlow } from "./role-flow.ts";
import { rollOutFlow } from "./roll-out-flow.ts";
import { routingFlow } from "./routing-flow.ts";
import { runningFlow } from "./running-flow.ts";
import { selectorFlow } from "./selector-flow.ts";
import { shellFlow } from "./shell-flow.ts";
import { statusFlow } from "./status-flow.ts";
import { storeFlow } from "./store-flow.ts";
import { tours } from "./tour.ts";
import { undoFlows } from "./undo-flows.ts";
import { advisoryWithMarkup, untrustedText } from "./untrusted-text.ts";
import { usability } from "./usability.ts";
import { webhookFlow } from "./webhook-flow.ts";

export const portal: Client = {
  name: "portal",
  needs: browserNeeds,
  needsRoot: false,
  onlyWay: "http",
  prepare,
};

async function prepare({ folder, atEnd, isShortRun = false }: Bench): Promise<readonly Check[]> {
  const demo = await startDemo({ folder, atEnd, advisories: [advisoryWithMarkup] });
  const browser = await launchBrowser();
  atEnd(() => browser.close());
  // The tours come first, while the data is unchanged.
  const checks = [
    ...tours(isShortRun),
    shellFlow,
    ...flows,
    retentionFlow,
    routingFlow,
    selectorFlow,
    ...undoFlows,
    ...browseFlows,
    webhookFlow,
    limitFlow,
    roleFlow,
    policiesFlow,
    untrustedText,
    ...usability,
    reportFlow,
    modelFlow,
    ...operationFlows,
    healthFlow,
    inputFlow,
    statusFlow,
    blockFlow,
    factsFlow,
    // It evicts the node west-1, which earlier flows need.
    actionsFlow,
    // It blocks an image, which earlier flows pull.
    runningFlow,
    permissionFlow,
    ...warningFlows,
    // It changes the system's settings and its login provider.
    conflictFlow(isShortRun),
  ];
  const wanted = new RegExp(process.env["PORTAL_CHECKS"] ?? "");
  return [
    ...checks.map((check) => inNewTab({ ...demo, browser }, check)),
    rollOutFlow(browser, folder),
    storeFlow(browser, folder, isShortRun),
  ].filter(({ name }) => wanted.test(name));
}
