// The cells of a row that stands for all jobs of a map.

import type { ReactNode } from "react";
import { count, UNKNOWN } from "@/lib/format";
import { itemsDone, stateOfMap, useMap } from "@/lib/maps";
import type { MapView } from "@/lib/schema";
import { State } from "../state";
import { Elapsed } from "../text";

export const jobCount = ({ jobs }: MapView) =>
  count(
    Object.values(jobs).reduce((sum, n) => sum + n, 0),
    "job",
  );

export function MapState({ map }: { map: MapView }) {
  const { state, text } = stateOfMap(map);
  return (
    <>
      <State state={state}>{text}</State>
      {state === "running" && map.total !== null && (
        <progress aria-label="Items done" value={itemsDone(map)} max={map.total} />
      )}
    </>
  );
}

export const MapDuration = ({ map }: { map: MapView }) => (
  <Elapsed from={map.finished_at && map.submitted_at} to={map.finished_at} />
);

/** Show a fact about a map. All cells of a row share one request. */
export function OfMap({ id, show }: { id: string; show: (map: MapView) => ReactNode }) {
  const { data, error } = useMap(id);
  return data ? show(data) : error && <span title={error.message}>{UNKNOWN}</span>;
}
