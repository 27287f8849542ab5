// Shows a remedy as plain text, with the parts in backticks as code.

import { Fragment, type ReactNode } from "react";

/** A backtick in a quoted name does not end the command, so no part of a name looks like one. */
const parts = /`((?:[^`'\\]|\\.|'[^']*')+)`|[^`]+|`/g;

export function Remedy({ text }: { readonly text: string }): ReactNode {
  return Array.from(text.matchAll(parts), ({ 0: part, 1: code, index }) => (
    <Fragment key={index}>
      {code === undefined ? part : <code className="code code-inline">{code}</code>}
    </Fragment>
  ));
}
