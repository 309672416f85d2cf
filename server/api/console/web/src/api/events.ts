// The journal of events, and what needs a person. proto/cairn/v1/events.proto describes the fields.
import { call } from "./http";
import { useQuery } from "./query";
import type { ServiceName } from "./registry";

export interface JournalEvent {
  id: string;
  timeMs: string;
  type: string;
  name: string;
  item: string;
  release: string;
  text: string;
  user: string;
  callerAddress: string;
  isFailure: boolean;
  service?: ServiceName;
}

export interface Trouble extends ServiceName {
  kind: string;
  name: string;
  text: string;
  isUnlisted: boolean;
}

export function listEvents(request: object) {
  return call<{ events: JournalEvent[]; older: string }>("/cairn.v1.Events/ListEvents", request);
}

/** A page works without this list, so an error gives an empty one. */
export function useTroubles(): Trouble[] {
  return useQuery([], () => call<{ troubles: Trouble[] }>("/cairn.v1.Events/ListTroubles"), 5000).data?.troubles ?? [];
}
