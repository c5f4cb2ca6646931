// The second half of a double click must not act on whatever the first half has put in its place.

let first: Element | null = null;
let isRepeated = false;

const controlOf = ({ target }: Event) =>
  target instanceof Element ? target.closest("a, button, summary") : null;

/** Return whether the user's latest input was the second half of a double click. */
export const isSecondClick = () => isRepeated;

if (typeof window !== "undefined") {
  addEventListener("keydown", () => (isRepeated = false), true);
  addEventListener("mousedown", ({ detail }) => (isRepeated = detail > 1), true);
  addEventListener(
    "click",
    (event) => {
      const control = controlOf(event);
      isRepeated = event.detail > 1;
      if (!isRepeated) first = control;
      else if (control && (control !== first || control.matches("[popovertarget], .main"))) {
        event.preventDefault();
        event.stopPropagation();
      }
    },
    true,
  );
}
