// An input that reads a small file in the browser.
import type { VNode } from "preact";
import { useAction } from "../api/hooks";
import { Field } from "./forms";
import { Failure } from "./parts";

/** `content` is the file's text, or base64 if the file is binary. */
export interface ChosenFile {
  content: string;
  isBinary: boolean;
}

function decode(bytes: Uint8Array): ChosenFile {
  const text = new TextDecoder().decode(bytes);
  const isControl = (byte: number) => byte < 32 && ![9, 10, 13].includes(byte);
  if (!text.includes("\ufffd") && !bytes.some(isControl)) return { content: text, isBinary: false };
  const characters = Array.from(bytes, (byte) => String.fromCharCode(byte));
  return { content: btoa(characters.join("")), isBinary: true };
}

export function FileField(props: {
  label: string;
  hint?: string;
  maxKiB: number;
  onRead: (file: ChosenFile) => void;
}): VNode {
  const reading = useAction();
  const read = async (file?: File) => {
    if (!file) return;
    if (file.size > props.maxKiB * 1024)
      throw new Error(`The file is larger than ${props.maxKiB} KiB.`);
    props.onRead(decode(new Uint8Array(await file.arrayBuffer())));
  };
  return (
    <>
      <Field label={props.label} hint={props.hint}>
        <input
          type="file"
          // Otherwise a file that was edited could not be chosen again.
          onClick={({ currentTarget }) => (currentTarget.value = "")}
          onChange={({ currentTarget }) => reading.run(() => read(currentTarget.files?.[0]))}
        />
      </Field>
      <Failure error={reading.error} />
    </>
  );
}
