// Finds the devices of the fleet's list that are banned.
import { path } from "../../api/client";
import { usePoll, type Read } from "../../api/hooks";
import { may } from "../../api/session";
import type { Device, Schema } from "../../api/types";

/** By KIND/VALUE. */
type Bans = Map<string, Schema<"Ban">>;

async function loadBans(read: Read): Promise<Bans> {
  const bans: Bans = new Map();
  let after: string | undefined;
  do {
    const page = await read<Schema<"Bans">>(path("bans", { limit: 200, after }));
    for (const ban of page.bans) bans.set(`${ban.kind}/${ban.value}`, ban);
    after = page.next;
  } while (after);
  return bans;
}

/** A ban of an address does not count, because the device can return from another address. */
export function useIsBanned(): (device: Device) => boolean {
  const { data } = usePoll(
    may("listBans") ? "bans" : null,
    loadBans,
    ({ size }) => 3000 + 5 * size,
  );
  return ({ id, identity }) => {
    const own = data?.get(`client/${id}`);
    if (own && (own.only_user ?? identity) === identity) return true;
    return Boolean(identity && data?.has(`user/${identity}`));
  };
}
