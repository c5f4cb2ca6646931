// Everything that the viewer can do. Each action shows itself as jobctl and as curl.

import { useMutation } from "@tanstack/react-query";
import {
  useEffect,
  useRef,
  useState,
  type ComponentProps,
  type ReactNode,
  type SubmitEvent,
} from "react";
import { pageOfList } from "@/lib/address";
import { choicesOf, confirmationOf, type Answer } from "@/lib/answers";
import { Problem, send } from "@/lib/api";
import { asCurl, asJobctl, remove, type Command } from "@/lib/command";
import { mayDiscard } from "@/lib/draft";
import { problemsOfInputs } from "@/lib/input-problems";
import { observable } from "@/lib/observable";
import { refreshAll } from "@/lib/queries";
import { useMissingScope, type Scope } from "@/lib/session";
import { Dialog } from "./dialog";
import { Failure } from "./feedback";
import { Fields, initialValues, InputProblems, type Field } from "./fields";
import { WithIcon } from "./icons";
import { mayNavigate, useGo } from "./link";
import { Referrers } from "./referrers";
import { Snippet } from "./text";

export function ScopedButton({
  scopes,
  children,
  ...props
}: ComponentProps<"button"> & { scopes: Scope[] }) {
  const missing = useMissingScope(scopes);
  const label = typeof children === "string" ? <WithIcon label={children} /> : children;
  if (!missing) return <button {...props}>{label}</button>;
  return (
    <button disabled title={`Your token needs the ${missing} scope`}>
      {label}
      <span className="needs"> (needs {missing})</span>
    </button>
  );
}

interface Look {
  /** Whether it is the one filled button of its page or dialog. */
  main?: boolean;
  /** Whether it deletes data or stops work. */
  destructive?: boolean;
}

const classOf = ({ main, destructive }: Look) =>
  [main && "main", destructive && "destructive"].filter(Boolean).join(" ");

/** A button that leads to the page on which an action is prepared. */
export function ButtonTo({
  href,
  ...props
}: ComponentProps<typeof ScopedButton> & { href: string }) {
  const go = useGo();
  return <ScopedButton {...props} onClick={() => mayNavigate() && go(href)} />;
}

export function ShellLines({ commands, open }: { commands: Command[]; open?: boolean }) {
  return (
    <details open={open}>
      <summary>Show as jobctl and curl commands</summary>
      <div className="stack">
        <Snippet text={[...new Set(commands.map(asJobctl))].join("\n")} />
        <Snippet text={commands.map(asCurl).join("\n")} />
      </div>
    </details>
  );
}

/** Return a function that sends commands, each with an idempotency key, so that trying again is safe. */
function useSender<Result>() {
  const keys = useRef(new Map<string, string>()).current;
  return async (commands: Command[]) => {
    const results: Result[] = [];
    const problems: Problem[] = [];
    for (const command of commands) {
      const identity = JSON.stringify(command);
      const key = keys.get(identity) ?? crypto.getRandomValues(new Uint32Array(4)).join("-");
      keys.set(identity, key);
      try {
        results.push(
          await send<Result>({
            ...command,
            headers: { ...command.headers, "Idempotency-Key": key },
          }),
        );
      } catch (error) {
        if (commands.length === 1 || command.isNeeded || !(error instanceof Problem)) throw error;
        problems.push(error);
        if (!error.status) break;
      }
    }
    const [first] = problems;
    if (first) {
      const title = `${results.length} of ${commands.length} requests succeeded. The first error was: ${first.message}`;
      throw new Problem({ status: first.status, title, remedy: first.remedy });
    }
    keys.clear();
    return results[0] as Result;
  };
}

/** The API explains some refusals in terms of flags or HTTP headers, which the user never sees. */
function inPlainWords(error: Error, command?: Command) {
  if (!(error instanceof Problem)) return error;
  if (confirmationOf(error)) return new Problem({ status: error.status, title: error.message });
  if (error.status !== 412) return error;
  const [title, remedy] = command?.headers?.["If-None-Match"]
    ? ["This name is already in use.", "Choose another name, or edit the existing item instead."]
    : [
        "Somebody else has changed or deleted this item since you opened it.",
        "Copy your text, then discard your changes to see the current version.",
      ];
  return new Problem({ status: error.status, title: `${title} Nothing was overwritten.`, remedy });
}

interface Outcome<Result> {
  /** The page to open afterwards. */
  goTo?: (result: Result) => string;
  onDone?: (result: Result) => void;
}

export interface FormProps<Result> extends Outcome<Result> {
  label: string;
  scopes: Scope[];
  commands: Command[];
  beside?: ReactNode;
  showShell?: boolean;
  destructive?: boolean;
  /** Whether it makes sense to send the same contents again, as for a query. */
  isRepeatable?: boolean;
  /** The fields among the children. Each shows the problems that the node finds in its value. */
  fields?: Field[];
  /** A dialog that asks first, because the commands overwrite something. */
  question?: Pick<Props<Result, never>, "title" | "note" | "context">;
  children?: ReactNode;
}

/** A save changes the revision in the headers, but not what the user has entered. */
const contentsOf = (commands: Command[]) =>
  JSON.stringify(commands.map(({ method, path, body }) => [method, path, body]));

export function CommandForm<Result>({
  label,
  scopes,
  commands,
  goTo,
  onDone,
  beside,
  showShell,
  destructive,
  isRepeatable,
  fields = [],
  question,
  children,
}: FormProps<Result>) {
  const go = useGo();
  const sendAll = useSender<Result>();
  const { mutate, error, isPending, variables } = useMutation({
    mutationFn: ({ commands, answer }: { commands: Command[]; answer?: Answer }) =>
      sendAll(answer ? commands.map(answer.amend) : commands),
  });
  // The form stays sent until its contents change, because the next page may take a while.
  const contents = contentsOf(commands);
  const [sent, setSent] = useState<string>();
  if (sent !== undefined && sent !== contents) setSent(undefined);
  const isReady = commands.length > 0 && !isPending && sent === undefined;
  // The problems of fields stay while they are corrected, one after another.
  const isOutdated = !fields.length && variables && contentsOf(variables.commands) !== contents;
  const { byInput, rest } = problemsOfInputs(isOutdated ? null : error, fields);
  const refusal = commands.length === 1 ? rest : null;
  const [confirmation, choices] = [confirmationOf(refusal), choicesOf(refusal)];

  function submit(event: SubmitEvent) {
    event.preventDefault();
    if (!isReady) return;
    if (question) {
      const confirmed = (result: Result) => (setSent(contents), onDone?.(result));
      const action = { ...question, label, scopes, goTo, onDone: confirmed };
      const asked = { ...action, command: () => commands, destructive: true };
      return opened.set({ action: asked, values: {} });
    }
    perform(confirmation);
  }

  function perform(answer?: Answer) {
    setSent(contents);
    // Unlike those of the mutation, these callbacks are dropped if the form is left meanwhile.
    mutate(
      { commands, answer },
      {
        onError: () => setSent(undefined),
        onSuccess(result) {
          if (isRepeatable) setSent(undefined);
          if (goTo) go(goTo(result));
          else refreshAll();
          onDone?.(result);
        },
      },
    );
  }
  return (
    <form className="stack" onSubmit={submit}>
      <InputProblems value={byInput}>{children}</InputProblems>
      {rest && <Failure error={inPlainWords(rest, commands[0])} />}
      {choices.length > 0 && (
        <div className="row">
          {choices.map((choice) => (
            <button key={choice.label} type="button" onClick={() => perform(choice)}>
              {choice.label}
            </button>
          ))}
        </div>
      )}
      <div className="row">
        <ScopedButton
          key={confirmation?.label} // a new button has no focus, so a held Enter confirms nothing
          scopes={scopes}
          className={classOf({ main: true, destructive })}
          disabled={!isReady}
        >
          {confirmation?.label ?? label}
        </ScopedButton>
        {beside}
        {isPending && (
          <span className="mute" role="status">
            Waiting for the node
          </span>
        )}
      </div>
      {commands.length > 0 && <ShellLines commands={commands} open={showShell} />}
    </form>
  );
}

interface Props<Result, Name extends string> extends Outcome<Result>, Look {
  label: string;
  /** The action with its object: "Cancel 14 jobs". */
  title: string;
  note?: string;
  /** The facts that the user needs for the decision. */
  context?: ReactNode;
  scopes: Scope[];
  fields?: Record<Name, Field>;
  /** May throw, to say what is wrong with the values. */
  command: (values: Record<NoInfer<Name>, string>) => Command | Command[];
  /** What would happen, shown while the values are valid. */
  preview?: (values: Record<NoInfer<Name>, string>) => ReactNode;
  /** What to show of the answer, if anything, before the dialog is closed. */
  report?: (result: Result) => ReactNode;
}

type Values = Record<string, string>;

/**
 * The open dialog. It lives outside the components, so that a live change neither closes it nor
 * alters its question, and so that its text survives the end of a session. It may hold a secret,
 * and is therefore never written to the browser's storage.
 */
const opened = observable<{
  action: Props<never, string>;
  values: Values;
  isDone?: boolean;
} | null>(null);

/** Return whether the user has typed text into the open dialog and not submitted it. */
export function hasUnsavedInput() {
  const dialog = opened.get();
  if (!dialog || dialog.isDone) return false;
  return Object.entries(dialog.action.fields ?? {}).some(
    ([name, { options, initial = "" }]) => !options && dialog.values[name] !== initial,
  );
}

function dismiss() {
  if (!hasUnsavedInput() || mayDiscard()) opened.set(null);
}

function ActionDialog({ action, values }: { action: Props<never, string>; values: Values }) {
  const { title, note, scopes, fields = {}, command, goTo, onDone, preview, report } = action;
  const [reported, setReported] = useState<ReactNode>();
  let commands: Command[] = [];
  let invalid: Error | undefined;
  try {
    commands = [command(values)].flat();
  } catch (error) {
    invalid = error as Error;
  }

  function done(result: never) {
    const shown = report?.(result);
    setReported(shown);
    opened.set(shown ? { action, values, isDone: true } : null);
    onDone?.(result);
  }
  const close = (
    <button type="button" onClick={dismiss}>
      Close
    </button>
  );
  return (
    <Dialog label={title} onClose={dismiss}>
      <h2>{title}</h2>
      {reported ? (
        <>
          {reported}
          <div>{close}</div>
        </>
      ) : (
        <CommandForm
          label={title}
          scopes={scopes}
          commands={commands}
          goTo={goTo}
          onDone={done}
          beside={close}
          showShell
          destructive={action.destructive}
          fields={Object.values(fields)}
        >
          {note && <p className="mute">{note}</p>}
          {action.context}
          <Fields
            fields={fields}
            values={values}
            onChange={(values) => opened.set({ action, values })}
          />
          {invalid ? <Failure error={invalid} /> : commands.length > 0 && preview?.(values)}
        </CommandForm>
      )}
    </Dialog>
  );
}

/** Shows the open dialog. Leaving the screen closes it, unless it has unsaved text. */
export function OpenAction() {
  const dialog = opened.use();
  useEffect(() => {
    function leave() {
      if (!hasUnsavedInput()) opened.set(null);
    }
    addEventListener("popstate", leave);
    return () => {
      removeEventListener("popstate", leave);
      leave();
    };
  }, []);
  return dialog && <ActionDialog action={dialog.action} values={dialog.values} />;
}

/** A button that asks before it acts. */
export function Action<Result, Name extends string = never>(props: Props<Result, Name>) {
  const action = props as Props<never, string>;
  return (
    <ScopedButton
      type="button"
      scopes={props.scopes}
      className={classOf(props)}
      onClick={() => opened.set({ action, values: initialValues(action.fields ?? {}) })}
    >
      {props.label}
    </ScopedButton>
  );
}

export const IRREVERSIBLE = "This can't be undone.";

interface DeleteProps {
  noun: string;
  name: string;
  /** Of an object that shares its name with others. No definition refers to such an object. */
  id?: string;
  title?: string;
  context?: ReactNode;
}

/** Delete the object of this page, and go to its list. */
export function Delete({ noun, name, id, title, context }: DeleteProps) {
  return (
    <Action
      label="Delete"
      destructive
      title={title ?? `Delete ${noun} ${name}`}
      note={IRREVERSIBLE}
      context={
        <>
          {context}
          {!id && <Referrers to={`${noun}/${name}`} />}
        </>
      }
      scopes={["write"]}
      command={() => remove(noun, id ?? name)}
      goTo={() => pageOfList(noun)}
    />
  );
}
