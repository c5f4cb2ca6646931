// The refusals that are questions. A terminal answers them with a prompt or a flag.

import { Problem } from "./api";
import type { Command } from "./command";

export interface Answer {
  label: string;
  /** Return a refused command with the answer. */
  amend: (command: Command) => Command;
}

const EVEN_IF_KEPT: Answer = {
  label: "Delete anyway",
  amend: (command) => ({ ...command, path: `${command.path}?even_if_kept=true` }),
};

const onNode = (node: string): Answer => ({
  label: `Run it on ${node}`,
  amend: (command) => ({ ...command, headers: { ...command.headers, "JobD-Node": node } }),
});

/** Return the confirmation that lifts a refusal, if there is one. */
export function confirmationOf(error: unknown) {
  if (error instanceof Problem && error.remedy?.includes("`even_if_kept`")) return EVEN_IF_KEPT;
}

/** Return the choices with which a refused command can be sent again. */
export const choicesOf = (error: unknown) =>
  error instanceof Problem ? error.nodes.map(onNode) : [];
