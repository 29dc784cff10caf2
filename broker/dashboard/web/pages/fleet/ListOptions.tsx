import type { VNode } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { fieldsOf } from "../../api/hooks";
import { useParameter } from "../../router";
import { Field, FilterForm } from "../../ui/forms";
import { nameTag } from "../../ui/names";
import { namesOf } from "./selection";

/** The list's condition and its further columns, which are kept in the address. */
export function ListOptions(): VNode {
  const [where, setWhere] = useParameter("where");
  const [signals, setSignals] = useParameter("signals");
  const [tags, setTags] = useParameter("tags");
  const [typed, setTyped] = useState({ where, signals, tags, name: nameTag.value });
  const { values, bind } = fieldsOf([typed, setTyped]);
  useLayoutEffect(
    () => setTyped({ where, signals, tags, name: nameTag.value }),
    [where, signals, tags],
  );
  const apply = () => {
    nameTag.set(values.name.trim());
    setWhere(values.where.trim());
    setSignals(namesOf(values.signals).join());
    setTags(namesOf(values.tags).join());
  };
  return (
    <FilterForm isApplied={values.where.trim() === where.trim()} apply={apply}>
      <Field label="List only where">
        <input
          class="mono"
          placeholder="battery < 20 and tag('depot') = 'north'"
          {...bind("where")}
        />
      </Field>
      <Field label="Signal columns">
        <input class="mono" placeholder="speed, battery" {...bind("signals")} />
      </Field>
      <Field label="Tag columns">
        <input class="mono" placeholder="depot, model" {...bind("tags")} />
      </Field>
      <Field label="Name devices by tag">
        <input class="mono" placeholder="plate" {...bind("name")} />
      </Field>
    </FilterForm>
  );
}
