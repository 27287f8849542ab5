// One operation: its parameters, its curl command, and the response to a request. The values are not
// in the URL, so that a link can neither leak a secret nor prepare a request for its reader.

import {
  Alert,
  Badge,
  Button,
  Group,
  NativeSelect,
  SimpleGrid,
  Stack,
  Text,
  Textarea,
  TextInput,
} from "@mantine/core";
import { type GetInputPropsReturnType, useForm } from "@mantine/form";
import { type ReactNode, useState } from "react";
import { useAction } from "../../api/queries.ts";
import { useSession } from "../../api/session.ts";
import { CodeBlock, CopyLine } from "../../components/code.tsx";
import { Dialog } from "../../components/dialogs.tsx";
import { ErrorAlert } from "../../components/states.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";
import {
  curlOf,
  type Operation,
  outlineOf,
  type Parameter,
  problemOf,
  sampleOf,
  urlOf,
} from "./operations.ts";
import { type Outcome, tryCall } from "./try-call.ts";

export function OperationDialog({
  operation,
  onClose,
}: {
  operation: Operation;
  onClose: () => void;
}): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { user } = useSession();
  const { method, path, parameters } = operation;
  const [isConfirming, setConfirming] = useState(false);
  const form = useForm({
    initialValues: {
      values: parameters.map(() => ""),
      body: operation.body && JSON.stringify(sampleOf(operation.body), null, 2),
    },
    onValuesChange: () => setConfirming(false),
    validate({ values, body }) {
      const errors: Record<string, string> = {};
      for (const [at, parameter] of parameters.entries()) {
        const problem = problemOf(parameter, values[at] ?? "");
        if (problem) errors[`values.${at}`] = problem === "dots" ? t(problem) : common(problem);
      }
      try {
        JSON.parse(body ?? "{}");
      } catch (error) {
        errors["body"] = t("invalidJson", { cause: (error as Error).message });
      }
      return errors;
    },
  });
  const call = { method, url: urlOf(operation, form.values.values), body: form.values.body };
  const action = useAction(tryCall, { showsError: true });
  const isLogin = !path.startsWith("/api/");
  const send = (): void => {
    setConfirming(false);
    action.mutate(call);
  };
  const isRead = method === "GET" || method === "HEAD";
  return (
    <Dialog title={operation.title} size="xl" onClose={onClose}>
      <form noValidate onSubmit={form.onSubmit(isRead ? send : () => setConfirming(true))}>
        <Stack className="wrap-anywhere">
          <div>
            <Text size="sm" ff="monospace">
              {method} {path}
            </Text>
            <Text size="sm" c="dimmed">
              {operation.id} · {operation.access}
            </Text>
          </div>
          {parameters.length > 0 && (
            <SimpleGrid cols={{ base: 1, sm: 2 }}>
              {parameters.map((each, at) => (
                <Field
                  key={each.in + each.name}
                  parameter={each}
                  input={form.getInputProps(`values.${at}`)}
                />
              ))}
            </SimpleGrid>
          )}
          {operation.body && (
            <>
              <Textarea
                label={t("body")}
                rows={6}
                resize="vertical"
                spellCheck={false}
                classNames={{ input: "code" }}
                {...form.getInputProps("body")}
              />
              <Folded title={t("bodyFields")} text={outlineOf(operation.body)} />
            </>
          )}
          {operation.reply && (
            <Folded title={t("responseFields")} text={outlineOf(operation.reply)} />
          )}
          <CopyLine text={curlOf(call, location.origin, user?.username)} label={t("copyCurl")} />
          <Group>
            <Button type="submit" disabled={isLogin} loading={action.isPending}>
              {t("send")}
            </Button>
            {isConfirming && (
              <Button color="red.9" onClick={send}>
                {t("confirm", { method })}
              </Button>
            )}
            <Text size="sm" role="status">
              {isLogin
                ? t("loginRoute")
                : isConfirming && t(method === "PUT" ? "replaces" : "changes")}
            </Text>
          </Group>
          <ErrorAlert error={action.error} />
          {action.data && <Reply {...action.data} />}
        </Stack>
      </form>
    </Dialog>
  );
}

function Field({
  parameter,
  input,
}: {
  parameter: Parameter;
  input: GetInputPropsReturnType;
}): ReactNode {
  const t = useText();
  const { name, required, schema } = parameter;
  const isName = parameter.in === "path" && (name === "project" || name === "repository");
  const preset = schema.default === undefined ? "" : ` = ${JSON.stringify(schema.default)}`;
  const description = isName ? t(`${name}Hint`) : outlineOf(schema) + preset;
  const props = { label: name, required, description, ...input };
  const choices = schema.type === "boolean" ? [true, false] : schema.enum;
  if (choices) return <NativeSelect {...props} data={[...new Set(["", ...choices.map(String)])]} />;
  return <TextInput {...props} spellCheck={false} autoCapitalize="none" />;
}

function Folded({ title, text }: { title: string; text: string }): ReactNode {
  return (
    <details>
      <Text component="summary" size="sm">
        {title}
      </Text>
      <CodeBlock text={text} />
    </details>
  );
}

const reveal = (element: HTMLElement | null): void =>
  void element?.scrollIntoView({ block: "nearest" });

function Reply({ status, headers, text, note }: Outcome): ReactNode {
  const t = useText();
  return (
    <Stack ref={reveal} component="section" gap="xs" aria-label={t("response")}>
      <Badge role="status" size="lg" color={status < 400 ? "green" : "red"}>
        HTTP {status}
      </Badge>
      <Folded title={t("headers")} text={headers} />
      {note && <Alert color="yellow">{t(note)}</Alert>}
      {text && <CodeBlock text={text} />}
    </Stack>
  );
}
