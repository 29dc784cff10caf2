// A cell of a Table with `wraps`, which has no headings on a phone.
import type { ComponentChildren, VNode } from "preact";
import "./Cell.css";

/** On a phone, it takes a line that begins with `label`, or nothing if it is empty. */
export function Cell(props: { label: string; children?: ComponentChildren }): VNode {
  return (
    <td class="text labelled" data-label={props.label}>
      {props.children || null}
    </td>
  );
}
