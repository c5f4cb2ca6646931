import type { ReactNode } from "react";
import { pageOf, type Kind } from "@/lib/address";
import { count, sentence } from "@/lib/format";
import type { List } from "@/lib/queries";
import { ButtonTo } from "./action";
import { Page } from "./page";
import { useSorted } from "./sorting";
import { linkColumn, ListTable, type Column } from "./table";

/** Return "3 hooks", once the list is there. */
export const sizeOf = ({ data, loadMore }: List<unknown>, noun: string) =>
  data && `${loadMore ? "More than " : ""}${count(data.length, noun)}`;

interface Props<Row> {
  kind: Kind;
  list: List<Row>;
  /** Those after the name. */
  columns: Column<Row>[];
  empty: ReactNode;
  /** The action that makes one, if no page does. */
  create?: ReactNode;
  children?: ReactNode;
}

/** The screen that lists one kind of named definitions. */
export function ListPage<Row extends { name: string }>({
  kind,
  list,
  columns,
  empty,
  create,
  children,
}: Props<Row>) {
  const title = sentence(`${kind}s`);
  const name = (row: Row) => row.name;
  const sorted = useSorted(list, [
    linkColumn("Name", name, (row) => pageOf(kind, row.name)),
    ...columns,
  ]);
  return (
    <Page
      title={title}
      summary={sizeOf(list, kind)}
      actions={
        create ?? (
          <ButtonTo href={`/${kind}s/new`} scopes={["write"]} className="main">
            New {kind}
          </ButtonTo>
        )
      }
    >
      <ListTable label={title} keyOf={name} empty={empty} {...sorted} />
      {children}
    </Page>
  );
}
