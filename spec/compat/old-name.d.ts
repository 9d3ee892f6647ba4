/** The programs of the first release import the package by its first name. */
declare module "plasmid" {
  export * from "plasmid-store";
}

declare module "plasmid/codec" {
  export * from "plasmid-store/codec";
}
