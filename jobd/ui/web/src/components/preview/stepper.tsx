interface Props {
  noun: string;
  index: number;
  total: number;
  hasMore?: boolean;
  onChange: (index: number) => void;
}

/** Buttons that lead to the previous and the next file or page. */
export function Stepper({ noun, index, total, hasMore, onChange }: Props) {
  if (total < 2) return null;
  return (
    <div className="row">
      <button disabled={index <= 0} onClick={() => onChange(index - 1)}>
        Previous {noun}
      </button>
      <button disabled={index >= total - 1} onClick={() => onChange(index + 1)}>
        Next {noun}
      </button>
      <span className="mute">
        {index + 1} of {total}
        {hasMore && "+"}
      </span>
    </div>
  );
}
