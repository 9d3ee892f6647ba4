/** Returns the name under which the `wake` benchmark puts its i-th object. */
export function wakeName(mode: string, i: number): string {
  return `${mode}/${i}`;
}
