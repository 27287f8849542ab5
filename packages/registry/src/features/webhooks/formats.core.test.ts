import { doesNotMatch, equal, match, ok } from "node:assert/strict";
import test from "node:test";
import { bodyOf } from "./formats.core.ts";

test("text from users cannot mention, link or leave the code block in Slack", () => {
  const text = '<!channel> & "<http://a.example|b>" ```';
  const event_data = { text, long: Array.from({ length: 500 }, () => "<>") };
  const payload = { type: "REPLICATION", occur_at: 1, operator: text, event_data } as const;
  const { blocks } = JSON.parse(bodyOf({ uuid: "", payload }, "Slack", { id: 1, projectId: 1 }));
  equal(blocks[3].text.text, '*operator:* &lt;!channel&gt; &amp; "&lt;http://a.example|b&gt;" ```');
  equal(blocks[3].text.verbatim, true);
  const data: string = blocks[5].text.text;
  match(data, /^```\{\n\t"text": "&lt;!channel.*\n…```$/s);
  doesNotMatch(data.slice(3, -3), /[<>`]/);
  ok(data.length <= 3_000);
});
