// CommonJS, because an import of a missing file cannot be caught.
module.exports = () => {
  try {
    return require("../../../prebuilds/node/plasmid.cjs");
  } catch (error) {
    if (error.code === "MODULE_NOT_FOUND" && error.message.split("\n")[0].includes("plasmid.cjs")) return undefined;
    throw error;
  }
};
