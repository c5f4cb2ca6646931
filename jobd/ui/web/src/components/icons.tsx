// The icons of the screens and of the actions. Each stands beside its label.

import {
  Activity,
  ArrowUpToLine,
  Bell,
  BellOff,
  BookOpen,
  Boxes,
  Braces,
  Check,
  Cloud,
  Database,
  Download,
  FileCode,
  FolderSync,
  Gpu,
  History,
  KeyRound,
  LayoutDashboard,
  ListOrdered,
  Lock,
  Network,
  Package,
  Pause,
  Pencil,
  Play,
  Plus,
  RadioTower,
  RotateCw,
  Rows3,
  ScrollText,
  Server,
  SquareTerminal,
  StepForward,
  Table,
  Trash2,
  Webhook,
  Workflow,
  X,
  CirclePlay,
  type LucideIcon,
} from "lucide-react";

const SCREENS: Record<string, LucideIcon> = {
  "/": LayoutDashboard,
  "/jobs": SquareTerminal,
  "/queue": ListOrdered,
  "/definitions": Workflow,
  "/runs": CirclePlay,
  "/broadcasts": RadioTower,
  "/apps": Package,
  "/servers": Server,
  "/hooks": Webhook,
  "/events": Activity,
  "/topics": Rows3,
  "/workspaces": FolderSync,
  "/datasets": Database,
  "/modules": FileCode,
  "/kv": Braces,
  "/sql": Table,
  "/cluster": Network,
  "/gpus": Gpu,
  "/pools": Cloud,
  "/actors": Boxes,
  "/secrets": Lock,
  "/tokens": KeyRound,
  "/audit": ScrollText,
  "/manual": BookOpen,
};

/** The first pattern that matches an action's label decides. */
const ACTIONS: [RegExp, LucideIcon][] = [
  [/^(Edit|Update)| with changes$/, Pencil],
  [/^(Run again|Rerun|Reset|Retry)/, RotateCw],
  [/^Run next/, ArrowUpToLine],
  [/^(Run|Release)/, Play],
  [/^Resume/, StepForward],
  [/^(Hold|Pause)/, Pause],
  [/^(New|Add)/, Plus],
  [/^Approve/, Check],
  [/^(Cancel|Reject)/, X],
  [/^Delete/, Trash2],
  [/^Backfill/, History],
  [/^Download/, Download],
  [/^Follow/, Bell],
  [/^Stop following/, BellOff],
];

export function ScreenIcon({ href }: { href: string }) {
  const Icon = SCREENS[href];
  return Icon && <Icon />;
}

export function WithIcon({ label }: { label: string }) {
  const Icon = ACTIONS.find(([pattern]) => pattern.test(label))?.[1];
  return (
    <>
      {Icon && <Icon />}
      {label}
    </>
  );
}
