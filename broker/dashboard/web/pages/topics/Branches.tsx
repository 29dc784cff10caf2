// One level of the topic tree. Only open branches are rendered.
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { count, number, payloadText } from "../../ui/format";
import { Icon } from "../../ui/icons";
import type { Branch } from "./tree";

const SIBLINGS_MAX = 200;
const byName = new Intl.Collator("en", { numeric: true });

interface Selection {
  selected: string;
  select: (topic: string) => void;
}

function Row(props: Selection & { level: string; topic: string; branch: Branch; opens: boolean }) {
  const { level, topic, branch, selected, select } = props;
  const [isOpen, setOpen] = useState(props.opens || selected.startsWith(topic + "/"));
  const { message, children } = branch;
  const click = () => {
    setOpen(!isOpen);
    if (message) select(topic);
  };
  return (
    <li>
      <button
        type="button"
        aria-expanded={children.size > 0 ? isOpen : undefined}
        aria-current={message && topic === selected ? "true" : undefined}
        onClick={click}
      >
        <Icon name="chevron" />
        <span class="name level">{level || "(empty)"}</span>
        {message?.retain && <span class="badge plain">retained</span>}
        <small class={message ? "name mono" : "name"}>
          {message ? payloadText(message).slice(0, 120) : count(branch.topics, "topic")}
        </small>
        <small class="tally" title="Messages since you opened this page">
          {branch.messages > 0 && number(branch.messages)}
        </small>
      </button>
      {isOpen && children.size > 0 && (
        <Branches parent={branch} prefix={topic + "/"} selected={selected} select={select} />
      )}
    </li>
  );
}

export function Branches({
  parent,
  prefix,
  ...selection
}: Selection & { parent: Branch; prefix: string }): VNode {
  const children = [...parent.children].sort(([a], [b]) => byName.compare(a, b));
  const hidden = children.length - SIBLINGS_MAX;
  return (
    <ul>
      {children.slice(0, SIBLINGS_MAX).map(([level, branch]) => (
        <Row
          key={level}
          {...selection}
          level={level}
          topic={prefix + level}
          branch={branch}
          opens={prefix === "" || branch.topics === 1}
        />
      ))}
      {hidden > 0 && <li class="detail">{number(hidden)} more. Narrow the filter to see them.</li>}
    </ul>
  );
}
