import { doesNotMatch, equal, match, ok } from "node:assert/strict";
import test from "node:test";
import { bodyOf } from "./formats.core.ts";

test("text from users cannot mention, link or leave the code block in Slack", () => {
  const text = '<!channel> & "<http://a.example|b>" ```';
  const event_data = { text, long: Array.from({ length: 500 }, () => "<>") };
  const payload = { type: "REPLICATION", occur_at: 1, operator: text, event_data } as const;
  const { blocks } = JSON.parse(bodyOf({ uuid: "", payload }, "Slack", { id: 1, projectId: 1 }));
  equal(blocks[3].text.text, 'operator: &lt;!channel&gt; &amp; "&lt;http://a.example|b&gt;" ```');
  equal(blocks[3].text.type, "plain_text");
  const data: string = blocks[5].text.text;
  match(data, /^```\{\n\t"text": "&lt;!channel.*\n…```$/s);
  doesNotMatch(data.slice(3, -3), /[<>`]/);
  ok(data.length <= 3_000);
});

function send(format: Parameters<typeof bodyOf>[1], text: string) {
  const payload = { type: "PUSH_ARTIFACT", occur_at: 1, operator: text, event_data: {} } as const;
  const notice = { text, url: "https://registry.example/projects/a" };
  return JSON.parse(bodyOf({ uuid: "", payload, notice }, format, { id: 1, projectId: 1 }));
}

test("Harbor's Slack format changes only for a name that Slack would format", () => {
  equal(send("Slack", "robot$a+ci_1").blocks[3].text.text, "*operator:* robot$a+ci_1");
  for (const name of ["*bob*", "_bob_", "~bob~", ":smile:"]) {
    equal(send("Slack", name).blocks[3].text.type, "plain_text");
  }
});

test("a sentence is plain text within the limits of Slack and Teams", () => {
  const text = `*bob* <!channel>\n[a](b) {{{DATE(x)}} ${"&".repeat(50_000)}`;
  const { blocks, mrkdwn } = send("SlackMessage", text);
  match(blocks[0].text.text, /^\*bob\* &lt;!channel&gt; \[a.*&amp;…$/);
  ok(
    blocks[0].text.type === "plain_text" && blocks[0].text.text.length <= 3_000 && mrkdwn === false,
  );
  const card = send("Teams", text).attachments[0].content;
  equal(card.body[0].inlines[0].type, "TextRun");
  doesNotMatch(card.body[0].inlines[0].text, /\{\{/);
  ok(JSON.stringify(card).length < 28_000);
});
