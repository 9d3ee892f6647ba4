// Uses the commands that work on stores as a script does: by their exit codes and their JSON.
const { bin } = await Bun.file("node_modules/plasmid-store/package.json").json();

/** Prints the exit code, and the output or the keys of its first JSON record. */
function plasmid(line: string, { stdin = "", isVerbatim = false } = {}): void {
  const command = [process.execPath, `node_modules/plasmid-store/${bin.plasmid}`, ...line.split(" ")];
  const env = { ...process.env, PLASMID_STORE: "main" };
  const { exitCode, stdout } = Bun.spawnSync(command, { env, stdin: Buffer.from(stdin) });
  const text = stdout.toString().trim();
  console.log(`${line}: ${exitCode}${isVerbatim ? ` ${text}` : ""}`);
  if (isVerbatim || text === "") return;
  const json = JSON.parse(text.includes("}\n{") ? text.split("\n")[0]! : text);
  console.log(
    `keys ${line}: ${Object.keys(Array.isArray(json) ? json[0] : json)
      .sort()
      .join(" ")}`,
  );
}

plasmid("put config --json --create --pin", { stdin: '{"a":[1,2]}' });
plasmid("get config --json", { isVerbatim: true });
plasmid("get none");
plasmid("ls --prefix con --sort size --json");
plasmid("cp config --to main --as copy --pin --json");
plasmid("pin config --json");
plasmid("unpin config --json");
plasmid("touch config --json");
plasmid("wait config --timeout 1m --json");
plasmid("holders config --json");
plasmid("stat --json");
plasmid("save main main.save --json");
plasmid("rm copy --json");
plasmid("load main.save other --capacity 1MiB --json");
plasmid("resize other 2MiB --json");
plasmid("ping");
plasmid("destroy main other --json");

export {};
