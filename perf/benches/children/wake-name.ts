/** The name of the i-th object. */
export function wakeName(mode: string, i: number): string {
  return `${mode}/${i}`;
}
