/** The `searchParams` of a URL: a change of one shows in the other. Messages name this function, so that this stays so. */
export function searchParamsOf(url: URL): URLSearchParams {
  return url.searchParams;
}

/** The URLs of a value and their `searchParams`, as far as the encoder has met them. */
export class UrlLinks {
  /** Whether a URL came after its `searchParams`. They have to be written once more, now with the URL. */
  unsettled = false;
  private readonly owners = new Map<object, URL>();
  /** URLs whose `searchParams` nobody has asked for, because that would make new objects. */
  private readonly urls: URL[] = [];
  /** `searchParams` that were written without a URL. */
  private readonly alone = new Set<object>();

  add(url: URL): void {
    if (this.alone.size === 0) {
      this.urls.push(url);
      return;
    }
    const params = searchParamsOf(url);
    this.owners.set(params, url);
    if (this.alone.delete(params)) this.unsettled = true;
  }

  /** The URL to which these parameters belong; undefined if the encoder has not met it. */
  ownerOf(params: object): URL | undefined {
    for (const url of this.urls.splice(0)) this.owners.set(searchParamsOf(url), url);
    const owner = this.owners.get(params);
    if (owner === undefined) this.alone.add(params);
    return owner;
  }
}
