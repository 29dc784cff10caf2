// Whether all nodes run a release that can search by tags and sort alerts.
import { useEffect } from "preact/hooks";
import { Store, useStore } from "../store";
import { call, path } from "./client";
import { may } from "./session";

const hasFormat4 = new Store<boolean | undefined>(undefined);
let checkedAt = 0;

/** Returns undefined until it is known. A token that cannot read the status gets false. */
export function useHasFormat4(): boolean | undefined {
  const known = useStore(hasFormat4);
  useEffect(() => {
    if (known || !may("getStatus") || Date.now() < checkedAt + 5000) return;
    checkedAt = Date.now();
    call<{ format_version?: number }>("GET", path("status")).then(
      ({ format_version = 0 }) => hasFormat4.set(format_version >= 4),
      () => hasFormat4.set(false),
    );
  });
  return may("getStatus") ? known : false;
}
