import { searchParamsOf } from "../classes/engine-classes.ts";
import type { MessageState } from "../context.ts";

/** Tracks which URLSearchParams in a message belong to a URL in the same message. */
export class UrlLinks implements MessageState {
  /** Set when a URL is found after its `searchParams` were written without it. */
  needsSecondPass = false;
  private readonly owners = new Map<object, URL>();
  /** URLs whose `searchParams` have not been read yet; reading the property allocates an object. */
  private readonly urls: URL[] = [];
  /** URLSearchParams that were written before the encoder saw a URL that owns them. */
  private readonly unowned = new Set<object>();

  add(url: URL): void {
    if (this.unowned.size === 0) {
      this.urls.push(url);
      return;
    }
    const params = searchParamsOf(url);
    this.owners.set(params, url);
    if (this.unowned.delete(params)) this.needsSecondPass = true;
  }

  /** Returns the URL that owns `params`, or undefined if the encoder has not seen it. */
  ownerOf(params: object): URL | undefined {
    for (const url of this.urls.splice(0)) this.owners.set(searchParamsOf(url), url);
    const owner = this.owners.get(params);
    if (owner === undefined) this.unowned.add(params);
    return owner;
  }
}
