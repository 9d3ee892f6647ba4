/** Only a server's workers call this, and they run on Bun. */
export function sharePackage(_root: string): void {}
