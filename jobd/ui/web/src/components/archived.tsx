/** Takes the place of a button that repeats a job or a run which only the history still has. */
export function Archived({ label, noun }: { label: string; noun: "job" | "run" }) {
  const why = `This ${noun} has moved to the history. To keep ${noun}s for longer, use jobctl cluster retention.`;
  return (
    <button disabled title={why}>
      {label}
      <span className="needs"> (no longer kept)</span>
    </button>
  );
}
