// Text in a fixed-width font: commands to copy, files and logs.

import { ActionIcon, Group, Tooltip } from "@mantine/core";
import { useTimeout } from "@mantine/hooks";
import type { ParamsOf, ReadEndpoint } from "@sampan/registry/api";
import { Check, Copy } from "lucide-react";
import { type ComponentProps, type ReactNode, useLayoutEffect, useRef, useState } from "react";
import { usePlainText } from "../api/queries.ts";
import { useCommonText } from "../i18n/shared-messages.ts";
import { Loaded } from "./states.tsx";

const copiedMs = 1_500;

export function CopyButton({ text, label }: { text: string; label?: string }): ReactNode {
  const t = useCommonText();
  const [isCopied, setCopied] = useState(false);
  const reset = useTimeout(() => setCopied(false), copiedMs);
  const copy = (): void => {
    setCopied(copyToClipboard(text));
    reset.start();
  };
  const title = isCopied ? t("copied") : (label ?? t("copy"));
  return (
    <Tooltip label={title}>
      <ActionIcon variant="subtle" color="gray" aria-label={title} onClick={copy}>
        {isCopied ? <Check size={15} /> : <Copy size={15} />}
      </ActionIcon>
    </Tooltip>
  );
}

/** `navigator.clipboard` does not exist on pages served over plain HTTP, so this uses the older API. */
function copyToClipboard(text: string): boolean {
  const write = (event: ClipboardEvent): void => {
    event.clipboardData?.setData("text/plain", text);
    event.preventDefault();
  };
  document.addEventListener("copy", write);
  const isCopied = document.execCommand("copy");
  document.removeEventListener("copy", write);
  return isCopied;
}

/** A command, a secret or any other line that the user will paste somewhere. */
export function CopyLine({ text, label }: { text: string; label?: string }): ReactNode {
  return (
    <Group className="code" gap="xs" wrap="nowrap" justify="space-between" py={4} pl="sm" pr={4}>
      <code className="wrap-anywhere">{text}</code>
      <CopyButton text={text} label={label} />
    </Group>
  );
}

export function CodeBlock({
  text,
  ...props
}: { text: string } & Pick<ComponentProps<"pre">, "ref" | "onScroll">): ReactNode {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users must be able to scroll it.
    <pre className="code code-block" tabIndex={0} {...props}>
      {text}
    </pre>
  );
}

interface LogViewProps<E extends ReadEndpoint> {
  readonly endpoint: E;
  readonly params: ParamsOf<E>;
  readonly isLive: boolean;
}

/** Shows a log, and follows it while the job runs. */
export function LogView<E extends ReadEndpoint>({
  endpoint,
  params,
  isLive,
}: LogViewProps<E>): ReactNode {
  const t = useCommonText();
  const log = usePlainText(endpoint, { params, isLive });
  return <Loaded query={log}>{(text) => <LogText text={text || t("emptyLog")} />}</Loaded>;
}

/** Scroll positions are fractional when the page is zoomed. */
const endTolerancePx = 8;

/** Scrolls to the end whenever the text changes, unless the user has scrolled up. */
function LogText({ text }: { text: string }): ReactNode {
  const block = useRef<HTMLPreElement>(null);
  const isAtEnd = useRef(true);
  // biome-ignore lint/correctness/useExhaustiveDependencies: the block's height depends on the text.
  useLayoutEffect(() => {
    if (block.current && isAtEnd.current) block.current.scrollTop = block.current.scrollHeight;
  }, [text]);
  return (
    <CodeBlock
      ref={block}
      text={text}
      onScroll={({ currentTarget: { scrollHeight, scrollTop, clientHeight } }) => {
        isAtEnd.current = scrollHeight - scrollTop - clientHeight <= endTolerancePx;
      }}
    />
  );
}
