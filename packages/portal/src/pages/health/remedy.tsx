// Shows a remedy as plain text, with the parts in backticks as code.

import { Fragment, type ReactNode } from "react";

export function Remedy({ text }: { readonly text: string }): ReactNode {
  return Array.from(text.matchAll(/`([^`]+)`|[^`]+|`/g), ({ 0: part, 1: code, index }) => (
    <Fragment key={index}>
      {code === undefined ? part : <code className="code code-inline">{code}</code>}
    </Fragment>
  ));
}
