import { request } from "./api.ts";

export interface Message {
  id: string;
  data: string;
}

/** Reads server-sent events using fetch, because EventSource cannot send a token. @throws ApiError */
export async function* readEvents(
  path: string,
  after: string | undefined,
  signal: AbortSignal,
): AsyncGenerator<Message, void> {
  const headers: Record<string, string> = after === undefined ? {} : { "last-event-id": after };
  const { body } = await request(path, { headers, signal });
  const reader = body!.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (;;) {
    const { value, done } = await reader.read();
    if (done) return;
    const blocks = (rest + value).split("\n\n");
    rest = blocks.pop()!;
    for (const block of blocks) {
      const fields = new Map(
        block.split("\n").map(line => [line.split(": ", 1)[0]!, line.slice(line.indexOf(": ") + 2)]),
      );
      const data = fields.get("data");
      if (data !== undefined) yield { id: fields.get("id") ?? "", data };
    }
  }
}
