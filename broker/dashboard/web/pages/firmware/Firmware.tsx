import type { VNode } from "preact";
import { PageHead } from "../../ui/parts";
import { Files } from "./Files";
import { Rollouts } from "./Rollouts";
import { Versions } from "./Versions";

export function Firmware(): VNode {
  return (
    <>
      <PageHead title="Firmware" />
      <Rollouts />
      <div class="columns">
        <Versions />
        <Files />
      </div>
    </>
  );
}
