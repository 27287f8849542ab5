// The sign-in page, which also offers registration if the registry allows it.

import "./sign-in.css";
import {
  Alert,
  Anchor,
  Box,
  Button,
  Divider,
  Group,
  PasswordInput,
  Stack,
  Text,
  TextInput,
  Title,
} from "@mantine/core";
import { useForm } from "@mantine/form";
import { Clock, Network, Package, ShieldCheck } from "lucide-react";
import { type ReactNode, useState } from "react";
import { Link, Navigate, useOutletContext, useSearchParams } from "react-router";
import { queryClient, useAction } from "../../api/queries.ts";
import { useSession } from "../../api/session.ts";
import { ErrorAlert } from "../../components/states.tsx";
import { Preferences } from "../../shell/header-menus.tsx";
import logo from "../../shell/logo.svg";
import { ConnectionNotes } from "../health/connection-notes.tsx";
import { beginEnrolment, CodeInput, type Enrolment, EnrolmentDialog } from "./enrolment.tsx";
import { required } from "./fields.ts";
import { logIn } from "./log-in.ts";
import { useText } from "./messages.ts";
import { useOidcText } from "./oidc-messages.ts";
import { OidcSignIn } from "./oidc-sign-in.tsx";
import { RegisterForm } from "./register-form.tsx";
import { returnPath } from "./return-path.ts";

export function SignInPage(): ReactNode {
  const t = useText();
  const oidc = useOidcText();
  const hasExpired = useOutletContext<boolean | null>();
  const { user, info } = useSession();
  const [parameters] = useSearchParams();
  const next = returnPath(parameters.get("next"));
  const [enrolment, setEnrolment] = useState<Enrolment | null>(null);
  const endEnrolment = () => {
    queryClient.removeQueries({ type: "inactive" });
    setEnrolment(null);
  };
  // An enrolment signs the user in, but the page must stay until they have saved the recovery codes.
  const isDone = user !== null && enrolment === null;
  if (isDone || info.sampan_auth === "none") return <Navigate to={next} replace />;

  const isRegistering = info.self_registration && parameters.has("register");
  const title = t(isRegistering ? "register" : "signIn");
  const otherForm = new URLSearchParams(isRegistering ? { next } : { next, register: "1" });
  const hasOidc = info.auth_mode === "oidc_auth" && !isRegistering;
  // The local form stays one click away, because the provider may be down.
  const hidesForm = hasOidc && info.primary_auth_mode === true && !parameters.has("local");
  return (
    <SignInLayout title={title}>
      {hasExpired && (
        <Alert color="yellow" icon={<Clock size={18} />}>
          {t("sessionExpired")}
        </Alert>
      )}
      {hasOidc && <OidcSignIn next={next} />}
      {hasOidc && !hidesForm && <Divider label={t("or")} />}
      {hidesForm && (
        <Anchor
          component={Link}
          to={`?${new URLSearchParams({ next, local: "1" })}`}
          size="sm"
          ta="center"
        >
          {oidc("localAccount")}
        </Anchor>
      )}
      {isRegistering ? (
        <RegisterForm onEnrol={setEnrolment} />
      ) : (
        !hidesForm && <SignInForm onEnrol={setEnrolment} />
      )}
      {enrolment && <EnrolmentDialog enrolment={enrolment} onClose={endEnrolment} />}
      <ConnectionNotes />
      {info.self_registration && (
        <Text size="sm" ta="center">
          <Anchor component={Link} to={`?${otherForm}`}>
            {t(isRegistering ? "haveAccount" : "register")}
          </Anchor>
        </Text>
      )}
      {info.sampan_anonymous_access !== false && (
        <>
          <Divider label={t("or")} />
          <Button component={Link} to="/projects" variant="default">
            {t("browsePublic")}
          </Button>
        </>
      )}
    </SignInLayout>
  );
}

export function SignInLayout({
  title,
  children,
}: {
  readonly title: string;
  readonly children: ReactNode;
}): ReactNode {
  return (
    <div className="sign-in">
      <title>{`${title} · Sampan`}</title>
      <Brand />
      <Stack component="main" flex={1} p="md" miw={0}>
        <Group justify="flex-end" gap={2}>
          <Preferences />
        </Group>
        <Stack m="auto" w="100%" maw={360} pb={64}>
          <img src={logo} alt="" width={44} height={44} />
          <div>
            <Title order={1}>{title}</Title>
            <Text c="dimmed" size="sm" className="wrap-anywhere">
              {location.host}
            </Text>
          </div>
          {children}
        </Stack>
      </Stack>
    </div>
  );
}

function SignInForm({ onEnrol }: { readonly onEnrol: (enrolment: Enrolment) => void }): ReactNode {
  const t = useText();
  const [needsCode, setNeedsCode] = useState(false);
  const form = useForm({
    initialValues: { username: "", password: "", code: "" },
    validate: { username: required, password: required },
  });
  const signIn = async (): Promise<void> => {
    const { username, password, code } = form.values;
    const principal = username.trim();
    const step = await logIn(principal, password, code);
    if (step === "enrol") onEnrol(await beginEnrolment({ principal, password }));
    if (step === "code" && needsCode) form.setFieldError("code", required(code));
    setNeedsCode(step === "code");
  };
  const action = useAction(signIn, { showsError: true });
  return (
    <form noValidate onSubmit={form.onSubmit(() => action.mutate())}>
      <Stack>
        <ErrorAlert error={action.error} />
        <TextInput
          label={t("username")}
          name="username"
          autoComplete="username"
          autoCapitalize="none"
          autoFocus
          maxLength={255}
          {...form.getInputProps("username")}
        />
        <PasswordInput
          label={t("password")}
          name="password"
          autoComplete="current-password"
          maxLength={1024}
          {...form.getInputProps("password")}
        />
        {needsCode && <CodeInput autoFocus {...form.getInputProps("code")} />}
        <Button type="submit" loading={action.isPending} mt={4}>
          {t("signIn")}
        </Button>
      </Stack>
    </form>
  );
}

const features = [
  ["featureArtifacts", Package],
  ["featureSecurity", ShieldCheck],
  ["featureDelivery", Network],
] as const;

function Brand(): ReactNode {
  const t = useText();
  return (
    <Box component="aside" className="sign-in-brand" visibleFrom="md">
      <Stack h="100%" maw={520} mx="auto" p={48} pb={120} justify="center" gap="lg">
        <Text fz={40} fw={700} lh={1}>
          Sampan
        </Text>
        <Text fz={22} lh={1.35} mb="sm">
          {t("tagline")}
        </Text>
        {features.map(([key, Icon]) => (
          <Group key={key} wrap="nowrap" gap="sm" c="sea.1">
            <Icon size={20} />
            <Text flex={1}>{t(key)}</Text>
          </Group>
        ))}
      </Stack>
      <svg
        className="sign-in-waves"
        viewBox="0 0 60 20"
        preserveAspectRatio="none"
        aria-hidden="true"
      >
        <path d="M0 5Q15 0 30 5T60 4V20H0Z" />
        <path d="M0 9Q12 14 28 10T60 11V20H0Z" />
        <path d="M0 16Q18 11 34 15T60 14V20H0Z" />
      </svg>
    </Box>
  );
}
