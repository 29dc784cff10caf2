// The topics that the page has seen, each with its last message.
import type { Payload } from "../../api/types";

export const TOPICS_MAX = 5000;
const LEVELS_MAX = 12; // The rest of a deeper topic is one level.
const PAYLOAD_CHARACTERS = 5464; // 4 KiB as base64.

export interface Message extends Payload {
  topic: string;
  at: number;
  payload_bytes: number;
  truncated: boolean;
  retain: boolean;
}

export class Branch {
  readonly children = new Map<string, Branch>();
  message?: Message;
  /** Both include everything below. */
  topics = 0;
  messages = 0;
}

function shortened(message: Message): Message {
  const name = message.payload === undefined ? "payload_base64" : "payload";
  const text = message[name] ?? "";
  if (text.length <= PAYLOAD_CHARACTERS) return message;
  return { ...message, [name]: text.slice(0, PAYLOAD_CHARACTERS), truncated: true };
}

export class TopicTree {
  readonly root = new Branch();
  readonly byTopic = new Map<string, Branch>();
  /** Messages whose topics were left out, here or by the broker. */
  skipped = 0;
  /** Set when the retained messages are loaded; cleared when the watch breaks. */
  isLoaded = false;

  /** `count` is the number of live messages of which this is the last; 0 for a retained one. */
  add(message: Message, count: number): void {
    const known = this.byTopic.get(message.topic);
    if (!known && this.byTopic.size >= TOPICS_MAX) {
      this.skipped += count || 1;
      return;
    }
    if (known && count === 0) return; // The live message is at least as new.
    const levels = message.topic.split("/");
    if (levels.length > LEVELS_MAX) levels.push(levels.splice(LEVELS_MAX - 1).join("/"));
    let branch = this.root;
    for (const level of levels) {
      const child = branch.children.get(level) ?? new Branch();
      branch.children.set(level, child);
      child.topics += known ? 0 : 1;
      child.messages += count;
      branch = child;
    }
    branch.message = shortened(message);
    this.byTopic.set(message.topic, branch);
  }

  lastMessages(): Message[] {
    const all = [...this.byTopic.values()].flatMap(({ message }) => message ?? []);
    return all.sort((a, b) => (a.topic < b.topic ? -1 : 1));
  }
}
