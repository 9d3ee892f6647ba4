// On Node.js, the library always runs from its installed package: bundlers never see it (node-entry/load.js).

export const hasOwnMeta: boolean = true;

export const isBundled: boolean = false;

export function bundledCore(_target: string): string | undefined {
  return undefined;
}

export function bundledMemoryCore(): string | undefined {
  return undefined;
}

// Only the workers of Bun's bundles and executables call these.

export function setMainFile(_main: string): void {}

export function beforeListening(_check: () => void): void {}
