/** Prefixes of name fields in a node's hash. They differ so that an object and an actor can share a name. */
const OBJECT = "name:";
const ACTOR = "actor:";

export const objectField = (name: string): string => `${OBJECT}${name}`;

/** JSON-encoded, because an actor name may contain lone surrogates, which UTF-8 cannot represent. */
export const actorField = (name: string): string => `${ACTOR}${JSON.stringify(name)}`;

export function readField(field: string): { name: string; isActor: boolean } {
  const isActor = field.startsWith(ACTOR);
  return { name: isActor ? JSON.parse(field.slice(ACTOR.length)) : field.slice(OBJECT.length), isActor };
}
