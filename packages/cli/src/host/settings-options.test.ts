import { match } from "node:assert/strict";
import { test } from "node:test";
import { Command } from "commander";
import { addAgentSettings } from "./settings-options.ts";

test("the help lowercases the first word of a description, unless it is an abbreviation", () => {
  const help = addAgentSettings(new Command()).helpInformation();
  match(help, /\sURLs that/);
  match(help, /\saddress of the/);
});
