// Lists of names and values on an artifact's page.

import { Anchor } from "@mantine/core";
import { Fragment, type ReactNode } from "react";
import { Section } from "../../components/page.tsx";
import { fieldsOf, textOf } from "./artifact-facts.ts";
import "./artifact.css";

/** A fact whose value is "", false or undefined is left out. */
export type Fact = readonly [name: string, value: ReactNode];

export function factsOf(map: unknown): Fact[] {
  return Object.entries(fieldsOf(map)).map(([name, value]) => [name, textOf(value) || "—"]);
}

interface FactsProps {
  readonly facts: readonly Fact[];
  readonly hasLongNames?: boolean;
}

const isShown = ([, value]: Fact): boolean => Boolean(value);

export function Facts({ title, ...props }: FactsProps & { readonly title: string }): ReactNode {
  if (!props.facts.some(isShown)) return null;
  return (
    <Section title={title}>
      <FactList {...props} />
    </Section>
  );
}

export function FactList({ facts, hasLongNames }: FactsProps): ReactNode {
  return (
    <dl className="artifact-facts" data-long-names={hasLongNames}>
      {facts.filter(isShown).map(([name, value]) => (
        <Fragment key={name}>
          <dt>{name}</dt>
          <dd>
            {typeof value === "string" && /^https?:\/\/\S+$/.test(value) ? (
              <Anchor href={value} target="_blank" rel="noopener noreferrer nofollow">
                {value}
              </Anchor>
            ) : (
              value
            )}
          </dd>
        </Fragment>
      ))}
    </dl>
  );
}
