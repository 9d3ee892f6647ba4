/**
 * Returns the executable behind `python3` that can import `module`; undefined if there is none. The one on the PATH may lack
 * the module, and is often a version manager's shell script, which takes longer to start than Python itself.
 */
export function findPython(module = "sys"): string | undefined {
  for (const command of ["python3", "/usr/bin/python3"]) {
    const path = Bun.which(command);
    if (path === null) continue;
    const { success, stdout } = Bun.spawnSync([path, "-c", `import sys, ${module}; print(sys.executable)`]);
    if (success) return stdout.toString().trim();
  }
  return undefined;
}
