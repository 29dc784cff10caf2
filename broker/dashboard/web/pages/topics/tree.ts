// The topics that the page has seen, each with its last message.
import type { Schema } from "../../api/types";

export const TOPICS_MAX = 5000;
const LEVELS_MAX = 12; // The rest of a deeper topic is one level.
const PAYLOAD_CHARACTERS = 5464; // 4 KiB as base64.

export type Message = Omit<Schema<"TopicActivity">, "count"> & { at: number };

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

function levelsOf(topic: string): string[] {
  const levels = topic.split("/");
  if (levels.length > LEVELS_MAX) levels.push(levels.splice(LEVELS_MAX - 1).join("/"));
  return levels;
}

export class TopicTree {
  readonly root = new Branch();
  readonly byTopic = new Map<string, Branch>();
  /** Set when the retained messages are loaded; cleared when the watch breaks or starts again. */
  isLoaded = false;
  private skippedLive = 0;
  private skippedRetained = 0;

  /** The number of messages whose topics were left out, here or by the broker. */
  get skipped(): number {
    return this.skippedLive + this.skippedRetained;
  }

  addLive({ at, topics, skipped }: Schema<"TopicsEvent">): void {
    this.skippedLive += skipped;
    for (const { count, ...message } of topics) {
      const deletesRetained = message.retain && message.payload_bytes === 0;
      if (deletesRetained) this.remove(message.topic);
      else if (!this.put({ ...message, at }, count)) this.skippedLive += count;
    }
  }

  /** Replaces all retained messages. A newer message without the retain flag stays. */
  setRetained(messages: Message[]): void {
    const topics = new Set(messages.map(({ topic }) => topic));
    for (const [topic, { message }] of this.byTopic) {
      if (message?.retain && !topics.has(topic)) this.remove(topic);
    }
    this.skippedRetained = 0;
    for (const message of messages) {
      const known = this.byTopic.get(message.topic)?.message;
      if (known && !known.retain && known.at > message.at) continue;
      if (!this.put(message, 0)) ++this.skippedRetained;
    }
    this.isLoaded = true;
  }

  /** `count` is the number of live messages that it adds. Returns false if the tree is full. */
  private put(message: Message, count: number): boolean {
    const isKnown = this.byTopic.has(message.topic);
    if (!isKnown && this.byTopic.size >= TOPICS_MAX) return false;
    let branch = this.root;
    for (const level of levelsOf(message.topic)) {
      const child = branch.children.get(level) ?? new Branch();
      branch.children.set(level, child);
      child.topics += isKnown ? 0 : 1;
      child.messages += count;
      branch = child;
    }
    branch.message = shortened(message);
    this.byTopic.set(message.topic, branch);
    return true;
  }

  private remove(topic: string): void {
    if (!this.byTopic.delete(topic)) return;
    let branch = this.root;
    for (const level of levelsOf(topic)) {
      const child = branch.children.get(level);
      if (!child) return;
      if (--child.topics === 0) branch.children.delete(level);
      branch = child;
    }
    branch.message = undefined;
  }

  lastMessages(): Message[] {
    const all = [...this.byTopic.values()].flatMap(({ message }) => message ?? []);
    return all.sort((a, b) => (a.topic < b.topic ? -1 : 1));
  }
}
