// The input for every number. Mantine's NumberInput rewrites what is typed, so that 1,000 becomes
// 1.000 and, in a field for whole numbers, 1.5 becomes 15.

import { TextInput, type TextInputProps } from "@mantine/core";
import { type ReactNode, useEffect, useRef, useState } from "react";
import { defineMessages } from "../i18n/messages.ts";
import { readNumber } from "./number-text.ts";

const { useText } = defineMessages(
  "number-field",
  {
    notNumber: "{{text}} is not a number. Enter only digits.",
    notWhole: "{{text}} is not a whole number.",
    separator: "{{text}} is ambiguous. Write {{whole}} without separators.",
    separatorOrDecimal:
      "{{text}} is ambiguous. Write {{whole}} without separators, or use two or four decimal places.",
  },
  {
    notNumber: "{{text}} 不是数字，请只输入数字。",
    notWhole: "{{text}} 不是整数。",
    separator: "{{text}} 有歧义，请写成不带分隔符的 {{whole}}。",
    separatorOrDecimal: "{{text}} 有歧义，请写成不带分隔符的 {{whole}}，或使用两位或四位小数。",
  },
);

export interface NumberFieldProps extends Omit<TextInputProps, "value" | "onChange"> {
  readonly value?: number | string;
  /** Receives "" for an empty field and NaN for invalid text, which also blocks the field's form. */
  readonly onChange: (value: number | "") => void;
  readonly allowDecimal?: boolean;
}

export function NumberField(props: NumberFieldProps): ReactNode {
  const { value = "", onChange, allowDecimal = false, error, ...others } = props;
  const t = useText();
  const input = useRef<HTMLInputElement>(null);
  const [typed, setTyped] = useState<string | null>(null);
  const numberIn = (text: string): number | "" => {
    const read = readNumber(text, allowDecimal);
    return "value" in read ? read.value : Number.NaN;
  };
  // The user's own text stays, unless the parent has set another value.
  const isTyped = typed !== null && Object.is(Number(numberIn(typed)), Number(value));
  const text = isTyped ? typed : String(value);
  const read = isTyped || Number.isNaN(value) ? readNumber(text, allowDecimal) : { value };
  let problem: string | null = null;
  if ("whole" in read) {
    problem = t(allowDecimal ? "separatorOrDecimal" : "separator", { text, whole: read.whole });
  } else if ("problem" in read) problem = t(read.problem, { text });

  const isInvalid = problem !== null;
  useEffect(() => {
    const form = input.current?.form;
    if (!isInvalid || !form) return;
    const block = (event: Event): void => {
      event.preventDefault();
      event.stopPropagation();
      input.current?.focus();
    };
    form.addEventListener("submit", block);
    return () => form.removeEventListener("submit", block);
  }, [isInvalid]);

  return (
    <TextInput
      {...others}
      ref={input}
      inputMode={allowDecimal ? "decimal" : "numeric"}
      autoComplete="off"
      // A shorter limit would cut the digits after a separator before they can be judged.
      maxLength={20}
      value={text}
      error={problem ?? error}
      onChange={({ currentTarget }) => {
        setTyped(currentTarget.value);
        onChange(numberIn(currentTarget.value));
      }}
    />
  );
}
