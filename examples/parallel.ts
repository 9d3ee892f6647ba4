// Counts the words of many files in several processes.
// Run: node examples/parallel.ts
// Output, for example:
//   52000 words in 45 files; the longest is store.md
import { readdir, readFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { isWorker, Pool, task } from "plasmid-store/tasks";

// The workers also import this file, and look the function up by name.
const countWords = task(import.meta, "countWords", async (path: string) => {
  const text = await readFile(path, "utf8");
  return text.split(/\s+/).filter(Boolean).length;
});

// Only the main program opens a pool; the workers skip this block.
if (!isWorker) {
  await using pool = await Pool.open("words", { workers: 2, capacity: "16MiB", lifetime: "last-close" });
  const directory = join(import.meta.dirname, "..", "docs");
  const names = await readdir(directory, { recursive: true });
  const files = names.filter(name => name.endsWith(".md")).map(name => join(directory, name));
  // Each worker gets 5 files at a time. The results are in the same order as the files.
  const counts = await pool.map(countWords, files, { chunk: 5 });
  const total = counts.reduce((a, b) => a + b, 0);
  const longest = files[counts.indexOf(Math.max(...counts))]!;
  console.log(`${total} words in ${files.length} files; the longest is ${basename(longest)}`);
}
