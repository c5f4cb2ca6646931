// Everything that the viewer can do. Each action shows itself as jobctl and as curl.

import { useMutation } from "@tanstack/react-query";
import { useRouter } from "next/navigation";
import {
  createContext,
  use,
  useEffect,
  useRef,
  useState,
  type ComponentProps,
  type ReactNode,
  type SubmitEvent,
} from "react";
import { Problem, send } from "@/lib/api";
import { asCurl, asJobctl, remove, type Command } from "@/lib/command";
import { refreshAll } from "@/lib/queries";
import { useMissingScope, type Scope } from "@/lib/session";
import { Dialog } from "./dialog";
import { Failure } from "./feedback";
import { Fields, initialValues, type Field } from "./fields";
import { mayNavigate } from "./link";
import { Snippet } from "./text";

export function ScopedButton({
  scopes,
  children,
  ...props
}: ComponentProps<"button"> & { scopes: Scope[] }) {
  const missing = useMissingScope(scopes);
  if (!missing) return <button {...props}>{children}</button>;
  return (
    <button disabled title={`Needs the scope ${missing}`}>
      {children}
      <span className="needs"> (needs {missing})</span>
    </button>
  );
}

/** A button that leads to the page on which an action is prepared. */
export function ButtonTo({
  href,
  ...props
}: ComponentProps<typeof ScopedButton> & { href: string }) {
  const router = useRouter();
  return <ScopedButton {...props} onClick={() => mayNavigate() && router.push(href)} />;
}

export function ShellLines({ commands, open }: { commands: Command[]; open?: boolean }) {
  return (
    <details open={open}>
      <summary>As jobctl and curl</summary>
      <div className="stack">
        <Snippet text={commands.map(asJobctl).join("\n")} />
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
        if (commands.length === 1 || !(error instanceof Problem)) throw error;
        problems.push(error);
        if (!error.status) break;
      }
    }
    const [first] = problems;
    if (first) {
      const title = `Done for ${results.length} of ${commands.length}. The first failure: ${first.message}`;
      throw new Problem({ status: first.status, title, remedy: first.remedy });
    }
    keys.clear();
    return results[0] as Result;
  };
}

interface Outcome<Result> {
  /** The page to open afterwards. */
  goTo?: (result: Result) => string;
  onDone?: (result: Result) => void;
}

interface FormProps<Result> extends Outcome<Result> {
  label: string;
  scopes: Scope[];
  commands: Command[];
  beside?: ReactNode;
  showShell?: boolean;
  children?: ReactNode;
}

export function CommandForm<Result>({
  label,
  scopes,
  commands,
  goTo,
  onDone,
  beside,
  showShell,
  children,
}: FormProps<Result>) {
  const router = useRouter();
  const sendAll = useSender<Result>();
  const { mutate, error, isPending } = useMutation({ mutationFn: sendAll });

  function submit(event: SubmitEvent) {
    event.preventDefault();
    // Unlike those of the mutation, this callback is dropped if the form is left meanwhile.
    mutate(commands, {
      onSuccess(result) {
        if (goTo) router.push(goTo(result));
        else refreshAll();
        onDone?.(result);
      },
    });
  }
  return (
    <form className="stack" onSubmit={submit}>
      {children}
      {error && <Failure error={error} />}
      {error instanceof Problem && error.status === 412 && (
        <p className="mute">
          Nothing was overwritten. Copy your text, then open what is stored under this name now.
        </p>
      )}
      <div className="row">
        <ScopedButton scopes={scopes} className="main" disabled={isPending || !commands.length}>
          {label}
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

interface Props<Result, Name extends string> extends Outcome<Result> {
  label: string;
  /** The action with its object: "Cancel 14 jobs". */
  title: string;
  note?: string;
  scopes: Scope[];
  main?: boolean;
  fields?: Record<Name, Field>;
  /** May throw, to say what is wrong with the values. */
  command: (values: Record<NoInfer<Name>, string>) => Command | Command[];
  /** What would happen, shown while the values are valid. */
  preview?: (values: Record<NoInfer<Name>, string>) => ReactNode;
  /** What to show of the answer before the dialog is closed. */
  report?: (result: Result) => ReactNode;
}

function ActionDialog<Result, Name extends string>({
  action,
  onClose,
}: {
  action: Props<Result, Name>;
  onClose: () => void;
}) {
  const {
    title,
    note,
    scopes,
    fields = {} as Record<Name, Field>,
    command,
    goTo,
    onDone,
    preview,
    report,
  } = action;
  const [values, setValues] = useState(() => initialValues(fields));
  const [reported, setReported] = useState<ReactNode>();
  let commands: Command[] = [];
  let invalid: Error | undefined;
  try {
    commands = [command(values)].flat();
  } catch (error) {
    invalid = error as Error;
  }

  function done(result: Result) {
    if (report) setReported(report(result));
    else onClose();
    onDone?.(result);
  }
  const close = (
    <button type="button" onClick={onClose}>
      Close
    </button>
  );
  return (
    <Dialog label={title} onClose={onClose}>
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
        >
          {note && <p className="mute">{note}</p>}
          <Fields fields={fields} values={values} onChange={setValues} />
          {invalid ? <Failure error={invalid} /> : commands.length > 0 && preview?.(values)}
        </CommandForm>
      )}
    </Dialog>
  );
}

const ShowDialog = createContext<(dialog: ReactNode) => void>(() => {});

/** Holds the open action, so that a live change neither closes it nor alters what it asks about. */
export function ActionHost({ children }: { children: ReactNode }) {
  const [dialog, show] = useState<ReactNode>();
  useEffect(() => {
    const close = () => show(null);
    addEventListener("popstate", close);
    return () => removeEventListener("popstate", close);
  }, []);
  return (
    <ShowDialog value={show}>
      {children}
      {dialog}
    </ShowDialog>
  );
}

/** A button that asks before it acts. */
export function Action<Result, Name extends string = never>(props: Props<Result, Name>) {
  const show = use(ShowDialog);
  return (
    <ScopedButton
      type="button"
      scopes={props.scopes}
      className={props.main ? "main" : undefined}
      onClick={() => show(<ActionDialog action={props} onClose={() => show(null)} />)}
    >
      {props.label}
    </ScopedButton>
  );
}

export const IRREVERSIBLE = "This can't be undone.";

/** Delete the object of this page, and go to its list. */
export function Delete({ noun, name, id = name }: { noun: string; name: string; id?: string }) {
  return (
    <Action
      label="Delete"
      title={`Delete ${noun} ${name}`}
      note={IRREVERSIBLE}
      scopes={["write"]}
      command={() => remove(noun, id)}
      goTo={() => `/${noun}s`}
    />
  );
}
