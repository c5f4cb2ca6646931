import { url } from "@/lib/api";
import { Link } from "./link";

/** An editor's summary, followed by a link to the manual's examples. */
export const WithExamples = ({ summary }: { summary: string }) => (
  <p>
    {summary} The manual has{" "}
    <Link href={url("/manual", { page: "examples/README" })}>complete examples</Link>.
  </p>
);
