// Renders GitHub-flavoured Markdown with its HTML as text, without images, and with only web and mail
// links. Use it through markdown.tsx.

import { Anchor, Typography } from "@mantine/core";
import type { ReactNode } from "react";
import ReactMarkdown, { type Components, type Options } from "react-markdown";
import remarkGfm from "remark-gfm";
import "./markdown.css";

const components: Components = {
  // The page has its own h1.
  h1: "h2",
  h2: "h3",
  h3: "h4",
  h4: "h5",
  h5: "h6",
  a: ({ href = "", children }) =>
    /^(?:https?:\/\/|mailto:)/i.test(href) ? (
      <Anchor href={href} target="_blank" rel="noopener noreferrer nofollow" underline="always">
        {children}
      </Anchor>
    ) : (
      children
    ),
  // Loading an image would tell its host who reads the page.
  img: ({ alt }) => <em>{alt}</em>,
  input: ({ checked }) => (checked ? "☑" : "☐"),
  pre: ({ children, className }) => (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users must be able to scroll it.
    <pre tabIndex={0} className={className}>
      {children}
    </pre>
  ),
  table: ({ children }) => (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users must be able to scroll it.
    <div className="scroll-x" tabIndex={0}>
      <table>{children}</table>
    </div>
  ),
};

const blockParents: readonly string[] = ["root", "blockquote", "listItem", "footnoteDefinition"];

/** Dropping the tags would change the text: `68.4<sup>1</sup>` would read as 68.41. */
const htmlAsText: NonNullable<Options["remarkRehypeOptions"]> = {
  handlers: {
    html(_state, node: { value: string }, parent) {
      const value = node.value.trim();
      if (value.startsWith("<!--") && value.indexOf("-->") === value.length - 3) return undefined;
      if (/^<br ?\/?>$/i.test(value)) {
        return { type: "element", tagName: "br", properties: {}, children: [] };
      }
      const tagName = blockParents.includes(parent?.type ?? "") ? "pre" : "code";
      const properties = { className: ["html-source"] };
      return { type: "element", tagName, properties, children: [{ type: "text", value }] };
    },
  },
};

export function MarkdownRenderer({ text }: { readonly text: string }): ReactNode {
  return (
    <Typography className="markdown">
      <ReactMarkdown
        remarkPlugins={[remarkGfm]}
        remarkRehypeOptions={htmlAsText}
        components={components}
      >
        {text}
      </ReactMarkdown>
    </Typography>
  );
}
