// Shows untrusted Markdown. The parser is large, so it loads on first use.

import { Text } from "@mantine/core";
import { Component, lazy, memo, type ReactNode, Suspense } from "react";
import { useCommonText } from "../i18n/shared-messages.ts";
import { LoadingState } from "./states.tsx";

interface Props {
  readonly text: string;
}

const Rendered = lazy(async () => ({
  default: memo((await import("./markdown-renderer.tsx")).MarkdownRenderer),
}));

/** Longer text is shown as it is, because parsing it would freeze the page. */
const renderedLengthMax = 256 * 1024;
/** Matches a line that opens 100 quotes or lists. Parsing takes quadratic time in their number. */
const deepNesting = /^(?:[ \t]*(?:>|(?:[*+-]|\d{1,9}[.)])[ \t])){100}/m;

export function Markdown({ text }: Props): ReactNode {
  if (text.length > renderedLengthMax || deepNesting.test(text)) return <Unformatted text={text} />;
  return (
    <FailureBoundary key={text} text={text}>
      <Suspense fallback={<LoadingState />}>
        <Rendered text={text} />
      </Suspense>
    </FailureBoundary>
  );
}

/** Wraps long lines, unlike `CodeBlock`. */
export function PlainText({ text }: Props): ReactNode {
  return <pre className="plain-text">{text}</pre>;
}

function Unformatted({ text }: Props): ReactNode {
  const t = useCommonText();
  return (
    <div>
      <Text size="sm" c="dimmed" mb="sm">
        {t("unformatted")}
      </Text>
      <PlainText text={text} />
    </div>
  );
}

/** Other deep nesting can overflow the parser's stack. That must not replace the whole page. */
class FailureBoundary extends Component<Props & { readonly children: ReactNode }> {
  override state = { hasFailed: false };

  static getDerivedStateFromError(): { hasFailed: boolean } {
    return { hasFailed: true };
  }

  override render(): ReactNode {
    return this.state.hasFailed ? <Unformatted text={this.props.text} /> : this.props.children;
  }
}
