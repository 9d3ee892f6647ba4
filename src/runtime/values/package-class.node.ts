/** V8 reveals a class's file only to a debugger. The result only selects the advice in an error message. */
export function isFromPackage(_type: object): undefined {
  return undefined;
}
