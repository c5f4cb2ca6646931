import { useState } from "react";
import { Dialog } from "@/components/dialog";
import { Snippet } from "@/components/text";

export function AddNode() {
  const [isOpen, setOpen] = useState(false);
  const close = () => setOpen(false);
  return (
    <>
      <button className="main" onClick={() => setOpen(true)}>
        Add a node
      </button>
      {isOpen && (
        <Dialog label="Add a node" onClose={close}>
          <h2>Add a node</h2>
          <p>1. Create an invite. You need to be logged in to this cluster as an admin.</p>
          <Snippet text="jobctl invite --node" />
          <p>2. On the new machine, paste the line that you get with the invite.</p>
          <p>If you get no line, install JobD there with pip, and run this command.</p>
          <Snippet text="sudo jobd install --join INVITE" />
          <p className="mute">
            An invite works once, so create one for each machine. Keep it as secret as a password.
            The node appears on this page as soon as it has joined.
          </p>
          <div>
            <button onClick={close}>Close</button>
          </div>
        </Dialog>
      )}
    </>
  );
}
