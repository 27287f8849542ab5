// Hooks that remember what a form started from, while the page's data is reloaded under it.

import type { UseFormReturnType } from "@mantine/form";
import { useEffect, useEffectEvent, useState } from "react";
import { merge } from "./merge.ts";
import type { Edit } from "./records.ts";

/** For a dialog. Its first `body` must be the request that changes nothing. */
export function useEdit<Shown, Body>(record: Shown, body: Body): Edit<Shown, Body> {
  const [opened] = useState({ shown: record, before: body });
  return { ...opened, after: body };
}

/** Returns the record with only what the user has changed. `encoded` is the form's version of it. */
export function useEdited<Rule extends object>(record: Rule | null, encoded: Rule): Rule {
  const { shown, before, after } = useEdit(record, encoded);
  return shown === null ? after : merge({ before, after, shown, current: shown });
}

/** Returns the record as it was when the user started to edit it. */
export function useShown<Shown>(record: Shown, isEditing = true): Shown {
  const [shown, setShown] = useState({ record, isEditing });
  if (shown.isEditing !== isEditing) setShown({ record, isEditing });
  return isEditing && shown.isEditing ? shown.record : record;
}

/** Like `useShown`, for a form on a page. While it has no edits, the form shows the saved values. */
export function useShownInForm<Shown, Values extends object>(
  form: Pick<UseFormReturnType<Values>, "isDirty" | "setInitialValues" | "reset">,
  record: Shown,
  saved: Values,
): Shown {
  const isDirty = form.isDirty();
  const version = isDirty ? null : JSON.stringify(saved);
  const showSaved = useEffectEvent(() => {
    form.setInitialValues(saved);
    form.reset();
  });
  useEffect(() => {
    if (version !== null) showSaved();
  }, [version]);
  return useShown(record, isDirty);
}
