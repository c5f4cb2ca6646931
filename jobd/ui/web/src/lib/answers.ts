// The refusals that are questions. A terminal answers them with a prompt or a flag.

import { Problem } from "./api";
import type { Command } from "./command";

export interface Answer {
  label: string;
  destructive?: boolean;
  /** Return a refused command with the answer. */
  amend: (command: Command) => Command;
}

const EVEN_IF_KEPT: Answer = {
  label: "Delete anyway",
  destructive: true,
  amend: (command) => ({ ...command, path: `${command.path}?even_if_kept=true` }),
};

const onNode = (node: string): Answer => ({
  label: `Run it on ${node}`,
  amend: (command) => ({ ...command, headers: { ...command.headers, "JobD-Node": node } }),
});

/** Return the ways in which a refused command can be sent again. */
export function answersTo(error: unknown) {
  if (!(error instanceof Problem)) return [];
  return error.remedy?.includes("`even_if_kept`") ? [EVEN_IF_KEPT] : error.nodes.map(onNode);
}
