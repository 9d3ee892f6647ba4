/** The fields of names in the entry of a node. Objects and actors have different ones, so both can have the same name. */
const OBJECT = "name:";
const ACTOR = "actor:";

export const objectField = (name: string): string => `${OBJECT}${name}`;

/** The name of an actor can be any text, and UTF-8 has no lone surrogates. */
export const actorField = (name: string): string => `${ACTOR}${JSON.stringify(name)}`;

/** The name in a field, and whether it is that of an actor. */
export function readField(field: string): { name: string; isActor: boolean } {
  const isActor = field.startsWith(ACTOR);
  return { name: isActor ? JSON.parse(field.slice(ACTOR.length)) : field.slice(OBJECT.length), isActor };
}
